// A drill for the split bucket: it is sharded while one of its replicas does not learn of the switch. Random faults
// rarely hit that moment. Only the replies are checked, and a request may fail.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// @pre no fault has begun, and the bucket is in one partition.
void run_switch_drill(world& w, uint64_t seed);

} // namespace crema::simulation
