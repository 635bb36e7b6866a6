// Checks whether a vnode may serve a causal session where its clock alone cannot tell
// (docs/internals/causal.md, "Absent owners" and "After a crash").
#pragma once

#include "actors/node_env.hpp"
#include "actors/replica/held_vnode.hpp"

namespace crema {

/// True if the copy has the writes behind all summaries, except for those that lose to a register from `stored_time`.
inline bool has_summarized_writes(const node_env& env, const protocol::own_copy& copy, const protocol::past& excerpt,
                                  timestamp stored_time = 0) {
  auto reports = env.shared->settled.reports();
  return all_of(excerpt.summaries(), [&](const protocol::write_summary& x) {
    return x.time <= stored_time || reports->has_writes(copy, x);
  });
}

/// True if a session with this sole source has seen no write that the vnode can have lost in the crash.
inline bool is_untouched_by_crash(const held_vnode& at, replica_id self, replica_id sole_source) {
  return sole_source == protocol::session_marks::any_source || (sole_source == self && at.self_contained);
}

/// True if the object depends on no such write. Only a register tells all writes that have led to it.
inline bool is_self_contained(const held_vnode& at, std::string_view stored) {
  if (!at.self_contained)
    return false;
  auto x = protocol::skim_lww(stored);
  return stored.empty() || (x ? at.self_contained->contains(x->id) : at.self_contained->covers(at.node.clock()));
}

} // namespace crema
