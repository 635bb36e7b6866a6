// Keeps the pages and deltas that protocol::hold_back holds, and hands them to the replicas when it says so.
#pragma once

#include "actors/handoff/sync_context.hpp"
#include "protocol/sync/hold_back/hold_back.hpp"

#include <deque>

namespace crema {

class held_writes {
public:
  /// @param on_change is called with the previous note whenever rules().note() has changed.
  held_writes(sync_context& context, std::function<void(const protocol::site_note&)> on_change)
      : ctx_(context), rules_(context.env->self, context.ring), on_change_(std::move(on_change)) {}

  void on_ring();
  void on_liveness(node_id peer, bool is_up);
  /// @pre The planner has the clocks of the message, which ends a round.
  void on_state(const sync_state& x, const protocol::site_note& note);
  /// Checks whether this node has gathered everything, and acts on the verdict.
  void review();
  void add_deltas(replica_batch batch);
  /// @param asked the clock for which the page was made, in the present generation().
  void add_page(protocol::dot_clock asked, page_message page);

  const protocol::hold_back& rules() const { return rules_; }
  bool holds(vnode_id vnode, node_id source) const { return rules_.holds(source) && concerns(vnode); }
  /// True if a read repair is to be skipped: its value would bypass the hold, and no request waits for it.
  bool bars(const repair_wanted& x) const {
    return x.request == 0 && rules_.separates(x.source, x.stale) && concerns(x.vnode);
  }
  bool is_applying(vnode_id vnode) const { return applying_.contains(vnode); }
  bool empty() const { return held_.empty() && applying_.empty(); }
  /// Changes whenever the held writes are applied or discarded.
  uint64_t generation() const { return generation_; }

private:
  struct vnode_writes {
    std::deque<std::pair<protocol::dot_clock, page_message>> pages; // With the clocks for which they were made.
    std::map<uint64_t, std::vector<replica_op>> deltas;             // By the epoch of their coordinator.
  };

  bool concerns(vnode_id vnode) const;
  void decide();
  void discard();
  template <class Reply, class Request>
  void ask_replica(Request request);
  void apply_next(vnode_id vnode, const std::string& clock);
  void apply_deltas(uint64_t epoch, std::vector<replica_op> deltas) const;

  sync_context& ctx_;
  protocol::hold_back rules_;
  std::function<void(const protocol::site_note&)> on_change_;
  protocol::site_note announced_;
  std::map<vnode_id, vnode_writes> held_, applying_;
  uint64_t generation_ = 0;
};

} // namespace crema
