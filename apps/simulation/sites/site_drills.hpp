// A drill is one outage in a cluster that is otherwise well, so it can also check what the cluster must do meanwhile.
//
//   a site is cut off      local requests succeed on both sides, also while the link flaps, and nothing moves
//   most of a site dies    nothing moves
//   one link breaks        nothing moves
//   members stay absent    all partitions get N live copies, and each member gets a share again when it is back
//   replication lags       no read is stale (lag_drills.hpp)
#pragma once

#include "apps/simulation/sites/site_clients.hpp"

namespace crema::simulation {

/// Runs one drill, and ends its faults. Violations are reported to the world.
/// @pre all members run, and no fault has struck yet.
void run_site_drill(world& w, site_clients& clients, random_stream random);

/// Checks that the primaries move to their bucket's primary_zone, wherever it has an owner. @pre the faults have ended.
void check_primary_zones(world& w);

} // namespace crema::simulation
