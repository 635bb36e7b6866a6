// Checks in a calm cluster that a long request in one partition of the sharded bucket does not stop the others,
// although requests across partitions wait for it: one whose home it is, one that it interrupts, and one that comes
// later.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// Runs the simulation. The limits have their usual values from then on.
void check_beside_busy_partition(world& w, random_stream random);

} // namespace crema::simulation
