// A partition of a sharded cache cannot make room for a write that is about as large as its share. Other partitions
// evict for it afterwards, so without a wait every client could add one such value beyond the budget.
#pragma once

#include "protocol/sizes/budget_pool.hpp"

#include <chrono>
#include <cstdint>

namespace crema::protocol {

/// The wait is limited, because the partitions that have to evict may be unavailable.
constexpr std::chrono::seconds large_write_wait_max{1};

constexpr bool is_large_write(uint64_t bytes, uint64_t budget, uint32_t partitions) {
  return bytes > budget / partitions / 4;
}

constexpr bool holds_large_writes(uint64_t used, uint64_t budget) { return used > ranked_limit(budget); }

} // namespace crema::protocol
