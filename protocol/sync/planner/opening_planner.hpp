// Decides when one incomplete vnode becomes complete, and so opens to reads (docs/internals/eventual.md, "Sync"). A
// copy opens when it has met enough owners: it has all that they reported after the copy was finished. If there is no
// complete owner to copy, the unsure owners bootstrap: they open with what they have.
#pragma once

#include "protocol/sync/planner/sync_mirror.hpp"
#include "protocol/sync/sync_plan.hpp"

namespace crema::protocol {

/// True if a change of the bucket's N, R or W makes this node meet the other owners, although it has the vnode
/// (docs/internals/membership.md, rule R3).
bool owner_must_meet(const sync_mirror& m, vnode_id vnode);
/// Counts the unsure vnodes that no owner serves yet, but for whose bootstrap enough owners are linked.
size_t about_to_bootstrap(const sync_mirror& m);

class opening_planner {
public:
  /// For a vnode without a whole copy: plans its bootstrap, or else @returns the sources for its refill, if any.
  std::vector<node_id> plan_unfilled(const sync_mirror& m, const own_vnode& v, sync_plan& out);
  /// Decides whether a vnode that is catching up may open.
  void plan_opening(const sync_mirror& m, const own_vnode& v, sync_plan& out) const;
  /// For a complete vnode. @returns false while owner_must_meet() holds and it has not met enough owners.
  bool meet_owners(const sync_mirror& m, const own_vnode& v);

  void on_report(const sync_mirror& m, const own_vnode& v) {
    asked_ = v.state == vnode_state::catching_up ? std::optional{asked_.value_or(m.asked)} : std::nullopt;
  }
  void on_ring(const sync_mirror& m, vnode_id vnode, const ring& before);
  /// The peer has restarted or has become complete. If it is unsure again, it lacks the writes since the bootstrap.
  void forget_partner(node_id peer) { partners_.erase(peer); }

  bool has_bootstrapped_with(node_id peer) const { return partners_.contains(peer); }
  /// True if meet_owners() has succeeded for the change of this epoch.
  bool has_met(uint64_t since) const { return meeting_ && meeting_->met && meeting_->since == since; }
  /// True if the vnode cannot open before `peer` has reported again.
  bool waits_for(const sync_mirror& m, vnode_id vnode, node_id peer) const;

private:
  struct meeting {
    uint64_t since = 0; // The epoch that demands it.
    uint64_t asked = 0; // sync_mirror::asked when this node learned of that epoch.
    bool met = false;
  };
  std::optional<uint64_t> asked_; // While the vnode is catching up: sync_mirror::asked when its copy was finished.
  std::optional<meeting> meeting_;
  bool has_bootstrapped_ = false;
  std::set<node_id> partners_; // The owners that were unsure at the first bootstrap, and have been up since.
};

} // namespace crema::protocol
