// When a change of owners goes on without an old owner that was vacated (docs/internals/sites.md, rule V3).
#pragma once

#include "protocol/planted.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::protocol {

/// True if reads with these numbers must return all acknowledged writes, or all those of their zone.
inline bool promises_overlap(const bucket& b, const quorums& x, size_t owners) {
  return !planted(bug::vacated_always_excused) &&
         (x.r + x.w > owners || (x.zones.local_r && x.zones.local_w && !b.sloppy));
}

/// True if rules R3 and R5 do without this old owner, provided that another one takes part.
inline bool is_excused(const ring& now, node_id owner, const bucket& b, const quorums& x, size_t owners) {
  const auto* m = now.find(owner);
  return m != nullptr && m->is_vacated() && !promises_overlap(b, x, owners);
}

/// The owners may have been filled without such a member, although its writes had no other copy left.
inline bool may_hold_last_copy(const ring& now, node_id node, const bucket& b, size_t owners) {
  return !b.has_primaries() && is_excused(now, node, b, b.present(), owners);
}

} // namespace crema::protocol
