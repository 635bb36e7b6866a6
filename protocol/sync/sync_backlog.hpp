// Tracks the nodes that still lack writes which they missed while they were away, in eventual and causal buckets.
//
// Under load, owners are never exactly level. So the goal is fixed: the writes that the nodes report in their first
// round after a peer has come or gone. Later writes reach the owners directly.
#pragma once

#include "protocol/sync/sync_reports.hpp"

#include <set>

namespace crema::protocol {

struct backlog_report {
  /// This node has had its peers' ring and writes at some time since its start, and is not being refilled.
  bool has_caught_up = false;
  bool is_measured = false;   ///< False until all peers that are up have reported.
  std::set<node_id> behind{}; ///< Owners of this node's vnodes that miss the goal, or are incomplete.
};

struct sync_mirror;

class sync_backlog {
public:
  /// @param asked a new number from sync_planner::ask().
  void on_up(node_id peer, uint64_t asked);
  void on_down(node_id peer);
  /// The parameters are those of sync_planner::set_peer_time().
  void on_round(node_id peer, uint64_t answers, uint64_t epoch);
  /// @pre The mirror has all vnodes of this node.
  void update(const sync_mirror& mirror);
  backlog_report report(const sync_mirror& mirror) const;

private:
  struct peer_round {
    uint64_t asked = 0, answered = 0, epoch = 0;
  };

  std::map<node_id, peer_round> up_;
  std::optional<clocks_by_vnode> goal_; // Emptied when it is reached.
  std::set<node_id> behind_;
  bool has_caught_up_ = false;
  bool is_confirmed_ = false; // It has caught up with a majority, so peers that come later do not change that.
};

} // namespace crema::protocol
