// Decides whether one vnode catches up or is refilled, and from which peer. The choice of a source has no effect on the
// owners that a copy must meet before it is complete (docs/internals/sites.md, rule S1).
#pragma once

#include "protocol/sync/hold_back/hold_back.hpp"
#include "protocol/sync/planner/sync_mirror.hpp"
#include "protocol/sync/sync_plan.hpp"

namespace crema::protocol {

class transfer_planner {
public:
  enum class need : uint8_t { nothing, catch_up, refill };
  /// Plans the transfer of the writes that a whole vnode lacks.
  need plan_whole(const sync_mirror& m, const own_vnode& v, const hold_back* hold, sync_plan& out);
  void plan_damaged(const sync_mirror& m, const own_vnode& v, std::chrono::nanoseconds now, sync_plan& out);
  /// Plans a refill from the best of `sources`, if there is one.
  void plan_refill(const sync_mirror& m, const own_vnode& v, std::vector<node_id> sources, sync_plan& out) const;

  /// The log of `from` lacks what the vnode needs. That catch-up fails, but `from` is still good for a refill.
  void on_behind(node_id from) { failures_past_ = behind_.insert(from).second ? failures_ + 1 : failures_past_; }
  void forget_behind() { behind_.clear(); }
  void on_failure() { ++failures_; }
  void on_success(std::optional<uint32_t> source_rank) {
    failures_past_ = failures_;
    synced_rank_ = source_rank;
  }

private:
  /// Empty while a nearer source is expected. @param beyond_rank sources up to this distance come last.
  std::vector<node_id> nearest_first(const sync_mirror& m, vnode_id vnode, std::vector<node_id> sources,
                                     std::optional<uint32_t> beyond_rank) const;

  std::set<node_id> behind_; // These peers have trimmed writes that the vnode lacks.
  size_t failures_ = 0;
  size_t failures_past_ = 0;   // Earlier failures, which no longer affect the choice of a source.
  size_t failures_waited_ = 0; // The failure count at a damaged vnode's last backoff.
  std::chrono::nanoseconds next_try_{};
  /// The whole and the partial copies that a damaged vnode can ask, and the failure count when they last changed.
  std::pair<std::vector<node_id>, std::vector<node_id>> copies_tried_;
  size_t failures_before_copies_ = 0;
  /// The distance of the last source, until the vnode lacks nothing. Farther sources are next, or else a busy neighbour
  /// could keep their writes out for ever.
  std::optional<uint32_t> synced_rank_;
};

} // namespace crema::protocol
