// The gossiper's watch for slow peers. It passes heartbeats to protocol::slow_peers, and the verdicts to the leases,
// the condition board and the log.
#pragma once

#include "actors/node_env.hpp"
#include "messages/peer.hpp"
#include "protocol/link/narrow_links.hpp"
#include "protocol/link/slow_peers.hpp"

namespace crema {

class pace_keeper {
public:
  using monotonic = protocol::monotonic;
  using verdict = protocol::slow_peers::verdict;

  explicit pace_keeper(env_ptr env);

  void on_ring(protocol::ring_ptr ring);
  void on_linked(node_id node, uint64_t incarnation) { judge_.on_linked(node, incarnation); }
  void on_unlinked(node_id node) { judge_.on_unlinked(node); }
  /// @returns false if the heartbeat must not count as a sign of life.
  bool on_heartbeat(const heartbeat& h, monotonic now);
  /// Judges at once, because the peer would rejoin its partitions before the next tick.
  void on_lapse(node_id node, monotonic length, monotonic now);
  /// @param now the time in the heartbeats that follow.
  void on_tick(monotonic now);
  void on_awake(monotonic now, monotonic again_within) { judge_.on_awake(now, again_within); }
  /// Adds this class's fields to a heartbeat for `node`.
  void fill(node_id node, heartbeat& h);

  /// True if requests should prefer other nodes. That is cheap to undo, so it does not wait for a verdict.
  bool is_used_last(node_id node) const {
    return verdict_on(node).pace != protocol::peer_pace::quick || late_.contains(node);
  }
  bool is_slow(node_id node) const { return verdict_on(node).pace >= protocol::peer_pace::slow; }
  /// The peers that count as down although they are heard, with the reason.
  std::map<node_id, std::string> down() const;

private:
  const verdict& verdict_on(node_id node) const;
  protocol::slow_peers::limits limits() const;
  void measure_backlogs(monotonic now);
  void update_verdicts(monotonic now);
  void tell_verdicts(const std::map<node_id, verdict>& before, monotonic now);

  env_ptr env_;
  protocol::ring_ptr ring_;
  protocol::strong::lease_times times_;
  protocol::slow_peers judge_;
  protocol::narrow_links narrow_;
  std::map<node_id, verdict> verdicts_;
  std::map<node_id, uint64_t> backlog_rates_;
  std::map<node_id, size_t> probes_, echoes_; // The padding of the next heartbeat for each peer.
  std::set<node_id> late_;
  monotonic ticked_{};
};

} // namespace crema
