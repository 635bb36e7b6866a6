// Decides which peers are so slow that this node does better without them (docs/internals/slow-nodes.md).
//
//           late for 2.5 s                  on time for 2 s
//   quick ──────────────────▶ slow, down ───────────────────▶ probation ──▶ quick
//     └──────────────── a third long silence in a row ──────────▲
//
// Both ends of a slow link see the same delay, so the delay alone does not tell which of them is at fault.
// Invariant: a node goes on without a peer only while it has links to a majority of the voters that are not slow. So a
// slow node removes nobody, and nobody is removed if all links are slow.
#pragma once

#include "base/types.hpp"
#include "protocol/link/lateness.hpp"
#include "protocol/link/peer_pace.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace crema::protocol {

class slow_peers {
public:
  using monotonic = std::chrono::nanoseconds;

  struct limits {
    monotonic interval;   ///< The time between this node's heartbeats.
    monotonic slow;       ///< A longer delay is late.
    monotonic down;       ///< A longer delay makes requests fail.
    monotonic silence;    ///< A peer that is not heard for longer is not judged, and is no part of a majority.
    monotonic distance{}; ///< Up to this delay, a peer in another zone does not lag.
  };
  /// The contents of one heartbeat.
  struct sample {
    monotonic sent{}; ///< By the peer's clock.
    monotonic round_trip{};
    pace_note note{};
    std::optional<uint64_t> narrow_rate{}; ///< From narrow_links.
    bool leaves_verdict = false;           ///< The peer's verdict::is_left_to_peer.
  };
  struct verdict {
    peer_pace pace = peer_pace::quick; ///< This node's verdict on the peer.
    peer_pace told = peer_pace::quick; ///< The peer's verdict on this node.
    bool is_excused = false;           ///< The link is late, and the fault may be this node's.
    monotonic lasting_delay{};         ///< Zero unless the link stays late.
    monotonic lag{}; ///< Not zero: the lasting delay of a link that is not late, but far behind the majority.
    bool is_left_to_peer = false; ///< This node may be the slow one, and asks for the peer's verdict.
    std::string cause{};          ///< Empty while the peer is silent.
    bool is_own_pause = false;    ///< The cause is a pause of this node's process.
    bool keeps_pausing = false;   ///< The link stays late, because the peer's process pauses.
    bool lags_elsewhere = false;  ///< A link of the peer to a third node lags, and no link of this node does.

    /// If both ends find each other slow, their majorities share a node, which relays their requests faster.
    bool is_down() const { return std::max(pace, told) == peer_pace::down || std::min(pace, told) >= peer_pace::slow; }
  };

  slow_peers(node_id self, const limits& given) : self_(self), limits_(given) {}

  void set_limits(const limits& given) { limits_ = given; }
  void set_voters(std::set<node_id> voters) { voters_ = std::move(voters); }
  /// Called when the node is no member any more.
  void forget(node_id node) { peers_.erase(node); }
  /// Names the members of other zones.
  void set_remote(std::set<node_id> nodes) { remote_ = std::move(nodes); }
  /// A verdict outlasts the connection, because slow links also break. It ends with the peer's process.
  void on_linked(node_id node, uint64_t incarnation);
  void on_unlinked(node_id node);
  /// @returns false if the heartbeat must not count as a sign of life.
  bool on_heartbeat(node_id node, const sample& x, monotonic now);
  /// Called when the peer grants a lease again after it has lapsed. Heartbeats are too rare to show each such silence.
  void on_lapse(node_id node, monotonic length, monotonic now) { note_silence(peers_[node], length, now); }
  /// Notes a pause of this node's own process, which makes every heartbeat look late. Ticks and heartbeats show only
  /// pauses above their interval. @param again_within the time until the caller's next call.
  void on_awake(monotonic now, monotonic again_within);
  /// Called at least once per interval. @returns the verdicts on the peers that are not simply quick.
  /// @param may_be_narrow from narrow_links. This node then lets the peer give its verdict first.
  std::map<node_id, verdict> on_tick(monotonic now, bool may_be_narrow = false);

  /// True if the last tick has found a link that lags.
  bool sees_lag() const { return sees_lag_; }
  /// The number of peers that make a majority of the voters together with this node.
  size_t peers_needed() const { return voters_.size() / 2 + 1 - voters_.count(self_); }
  /// The other voters that are heard.
  std::set<node_id> heard_voters(monotonic now) const;
  /// True if a late heartbeat has come from the peer a moment ago. @pre it has sent a heartbeat.
  bool was_just_late(node_id node, monotonic now) const;
  std::set<node_id> late_peers(monotonic now) const;

private:
  struct peer {
    uint64_t incarnation = 0;
    std::optional<monotonic> heard; // On the present connection.
    sample last;
    monotonic delay{}, late_delay{}; // The delay of the last heartbeat, and of the last late one.
    monotonic lag{};                 // The last delay between a third of the limit and the limit.
    std::optional<monotonic> late_at, stayed_late_at;
    std::optional<monotonic> silence_noted_at;
    std::optional<monotonic> paused_at; // When its process was last seen to stall.
    monotonic lag_reported_until{};
    monotonic down_until{}; // Until then, the peer counts as down if it is slow.
    lateness lagging, slow;
    std::optional<monotonic> stands_out_since;
    short_stalls stalls;
    probation trial;
    peer_pace pace = peer_pace::quick;
    std::string cause;
    bool is_own_pause = false;
  };
  /// The consequences of signs that this node is the slow one.
  struct self_doubt {
    bool defers = false;   // The peer of a late link gives its verdict first.
    bool excuses = false;  // A late peer keeps its roles.
    bool concedes = false; // All peers are asked to leave this node out, before their links turn late one by one.
  };
  monotonic interval_of(const peer& p) const;
  monotonic limit_of(const peer& p) const;
  bool is_heard(const peer& p, monotonic now) const { return p.heard && now <= *p.heard + limits_.silence; }
  static bool has_just_paused(const peer& p, monotonic now);
  /// Puts into words why the last heartbeat was late.
  /// @param gap the time since the heartbeat before it arrived. @param sending_gap the same for its departure.
  void name_cause(peer& p, monotonic gap, monotonic sending_gap) const;
  /// Counts a silence towards probation, once, although heartbeats and leases may both show it.
  void note_silence(peer& p, monotonic length, monotonic now);
  /// Updates the pace of the peer. @param is_steady the majority suffices for a verdict that stands.
  /// @param doubts_self this node may be the slow one, so the peer gives its verdict first.
  void judge(peer& p, std::optional<monotonic> majority, bool is_steady, bool doubts_self, monotonic now) const;
  self_doubt doubt(bool may_be_narrow, monotonic now) const;
  bool is_late(const peer& p, monotonic now) const;
  /// The delay within which this node reaches a majority over links that are on time.
  std::optional<monotonic> majority_delay(monotonic now) const;

  node_id self_;
  limits limits_;
  std::set<node_id> voters_, remote_;
  std::map<node_id, peer> peers_;
  std::optional<monotonic> awake_at_;
  monotonic awake_due_{}, own_pause_{}, own_pause_ended_{};
  bool own_pauses_recur_ = false, sees_lag_ = false;
};

} // namespace crema::protocol
