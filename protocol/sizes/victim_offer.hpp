// A histogram of the ranks of evictable keys, by which the partitions and nodes of one budget compare their victims.
#pragma once

#include "base/bytes.hpp"
#include "protocol/ring/memory_budget.hpp"

#include <vector>

namespace crema::protocol {

struct offer_step {
  victim_rank rank{};
  uint64_t bytes = 0; ///< An estimate for the keys above the previous step, up to `rank`.
};

/// Sorted by rank. Empty: there is no victim.
using victim_offer = std::vector<offer_step>;

/// Sorts and merges steps. The first has at least one of `parts` parts of the bytes, and each later one doubles the
/// sum.
victim_offer condense_offer(std::vector<offer_step> steps, uint64_t parts);
uint64_t bytes_up_to(const victim_offer& offer, victim_rank rank);

void write_offer(byte_writer& out, const victim_offer& offer);
victim_offer read_offer(byte_reader& in);

} // namespace crema::protocol
