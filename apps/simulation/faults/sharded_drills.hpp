// Drills for the sharded bucket. Each one stages a series of requests and late messages that random faults rarely
// produce, and checks only the replies. A request may fail.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// Runs one drill, if three nodes have primaries. Its faults may outlast it, so it must end the run.
void run_sharded_drill(world& w, uint64_t seed);

} // namespace crema::simulation
