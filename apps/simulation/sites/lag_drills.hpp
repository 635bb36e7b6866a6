// Drills in which some nodes get no data from the others, although they hear heartbeats and rings. Their reads of the
// others are slow, so a quorum that may do without those returns stale values, which the checkers of the history find.
#pragma once

#include "apps/simulation/sites/site_clients.hpp"

namespace crema::simulation {

/// Only a bare majority of one zone gets some local writes, and the rest of that zone reads them. Does nothing if no
/// local quorum can leave out an owner of its zone.
void read_beside_local_quorum(world& w, site_clients& clients);

/// The majority of a zone misses some writes, an operator switches to local quorums, and that zone reads the writes.
/// @returns false, having done nothing, if no bucket's writes can miss the majority of a zone.
bool switch_to_local_amid_lag(world& w, site_clients& clients);

/// Any nodes lag during any change of zones or quorums.
void change_amid_lag(world& w, site_clients& clients, random_stream& random);

} // namespace crema::simulation
