// Some members are cut off, take writes for as long as they can, and die. An operator removes them, by force if they
// were half of the voters or more. A further member may have been cut off with them, and may have lost its disk.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// Runs the drill, and checks the plan with broken_promise(). Violations are reported to the world.
/// @pre The faults have ended. The cluster is of no further use afterwards.
void run_removal_drill(world& w, random_stream random);

} // namespace crema::simulation
