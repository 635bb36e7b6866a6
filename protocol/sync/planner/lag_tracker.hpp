// Tracks which writes some owner lacks, and since when. The status shows these ages, and causal buckets derive from
// them the time up to which all writes are settled (docs/internals/causal.md).
#pragma once

#include "protocol/sync/planner/sync_mirror.hpp"

namespace crema::protocol {

class lag_tracker {
public:
  using duration = std::chrono::nanoseconds;

  /// @pre `v` is an owner.
  void update(const sync_mirror& m, const own_vnode& v, duration now);
  void forget(vnode_id vnode) { vnodes_.erase(vnode); }
  /// @pre update() has seen all changed vnodes. @param floor from time_floor().
  void advance_settled(const sync_mirror& m, const std::optional<member_time>& floor);
  /// A peer's reports are void, so the dots that only it had are no longer waited for.
  void restart_round() { unsettled_.reset(); }

  /// All causal writes up to this time have reached all owners of this node's vnodes.
  timestamp settled_until() const { return settled_until_; }
  /// For how long some write of an owned vnode has been known to one node and not to all owners. 0: all are level.
  duration oldest_difference(const sync_mirror& m, duration now) const;
  /// The same for each owner that lacks a write.
  std::map<node_id, duration> by_owner(const sync_mirror& m, duration now) const;
  std::optional<unsettled_view> oldest_unsettled(const sync_mirror& m, duration now) const;

private:
  /// Dots that have been missing at all times after `since`.
  struct lacked_dots {
    dot_clock dots;
    duration since{};
    void update(dot_clock lacked, duration now);
  };
  struct vnode_lag {
    lacked_dots any; // Missing on this node or on any holder.
    std::map<node_id, lacked_dots> owners;
  };
  /// The dots that were known anywhere when every member had passed `time`, for the vnodes that are not level yet.
  struct checkpoint {
    clocks_by_vnode known;
    timestamp time = 0;
  };
  std::map<vnode_id, vnode_lag> vnodes_;
  std::optional<checkpoint> unsettled_;
  timestamp settled_until_ = 0;
};

} // namespace crema::protocol
