// Checks that each key of a cache is a register whose value may also vanish, if the policy may evict the key.
#pragma once

#include "apps/simulation/world/world.hpp"

#include <optional>
#include <vector>

namespace crema::simulation {

/// A read of one key, or a write whose value is the index of the step.
struct cache_step {
  bool writes = false;
  sim_time invoked{};
  std::optional<sim_time> answered{}; ///< Nothing: the outcome is unknown.
  std::optional<size_t> holds{};      ///< The value that it has read or written. Nothing: the key was missing.
};

void check_cached_key(const std::string& key, bool may_be_evicted, const std::vector<cache_step>& steps,
                      std::vector<violation>& out);

} // namespace crema::simulation
