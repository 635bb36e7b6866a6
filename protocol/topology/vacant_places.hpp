// Gives the places of absent members to others. Unlike claim(), it moves no other place, and gives none to a member
// that is down or lacks the room.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/sizes/size_report.hpp"
#include "protocol/topology/topology_change.hpp"

#include <set>

namespace crema::protocol {

/// The table that `now` has or is moving to, without the `absent`. No bucket gets fewer copies or zones of a partition,
/// and a bucket with n_per_zone keeps its count in each zone.
/// @param room the members that may take places, and the bytes that each may take.
or_refused<ring_table> fill_vacant_places(const ring& now, const std::set<node_id>& absent,
                                          std::map<node_id, uint64_t> room, const bytes_by_vnode& bytes);

} // namespace crema::protocol
