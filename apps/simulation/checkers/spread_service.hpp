// With `cluster-clients owners`, primaries must spread over the nodes, and stay there wherever their clients are.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// Waits for the primaries to spread, and then sends all requests through `node`. @pre the faults have ended.
void check_primaries_stay_spread(world& w, size_t node);

} // namespace crema::simulation
