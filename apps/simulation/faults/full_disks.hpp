// The check that goes with the fault `space`: while all disks are exhausted, no write that adds data succeeds.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// @returns `done` with that check of the reply to `request`, which is submitted now.
world::reply_fn with_reserve_check(world& w, const client_request& request, world::reply_fn done);

} // namespace crema::simulation
