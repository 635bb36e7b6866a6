// Gives the places of vacated members in the table to others. Unlike claim(), it moves no other place.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/sizes/size_report.hpp"

#include <set>

namespace crema::protocol {

/// The table that `x` has or is moving to, without its vacated members. It says where copies should be, and
/// vnode_moves.hpp which of them can get there. A row that no further member can fill gets shorter, even empty.
/// @param room the members that can take copies now, and the bytes that each can take. Others come last.
/// @param returning these get no other share, so they also take each place in which they add a zone to its row.
ring_table fill_vacant_places(const ring& x, std::map<node_id, uint64_t> room, const bytes_by_vnode& bytes,
                              const std::set<node_id>& returning = {});

} // namespace crema::protocol
