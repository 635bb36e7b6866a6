// Checks that a flush removes all keys that were written before it, and none that were written after it.
#pragma once

#include "apps/simulation/world/world.hpp"

#include <optional>
#include <set>
#include <vector>

namespace crema::simulation {

/// One transaction. It may flush, may then write a key that is named by its index, and then reads.
struct flush_step {
  bool flushes = false, writes = false;
  sim_time invoked{};
  std::optional<sim_time> answered{}; ///< Nothing: the outcome is unknown.
  std::set<size_t> seen{};            ///< The writes that it has read.
  std::optional<int64_t> keys{};      ///< The reply to DBSIZE, which also counts the list of the writes.
};

void check_flushes(const std::vector<flush_step>& steps, std::vector<violation>& out);

} // namespace crema::simulation
