// Chooses the node to which this one sends its role requests (role_requests.hpp): the voter with the lowest id that
// seems able to get an epoch decided. There is no election. Nodes that choose differently only compete for an epoch.
//
// Liveness: a proposer under which no epoch follows is passed over, so every candidate gets a turn, this node included.
#pragma once

#include "protocol/topology/topology_roles.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace crema::protocol {

class proposer_choice {
public:
  using monotonic = std::chrono::nanoseconds;
  static constexpr std::chrono::seconds passed_over_for{10}; ///< Counted from the last change of the proposer.

  struct times {
    monotonic silence_max; ///< A peer without a heartbeat for longer is not heard.
    monotonic turn;        ///< The time for an epoch. It grows with each proposer that has been passed over.
  };
  struct peer_report {
    bool collects = false; ///< Its release takes requests, and it is neither drained nor unfit.
    size_t reached = 0;    ///< The number of peers that it hears.
    monotonic heard{};
    bool is_late = false;
  };
  struct choice {
    node_id node{};
    bool is_final = false; ///< The node must not pass the requests on, because a lower one has failed.
  };

  proposer_choice(node_id self, times limits) : self_(self), times_(limits) {}

  void on_heartbeat(node_id peer, const peer_report& report) { peers_[peer] = report; }
  void on_unlinked(node_id peer) { peers_.erase(peer); }
  void on_epoch();
  /// A peer has asked for this node's vote on the next epoch. Each of its two phases earns it two turns, once per
  /// epoch.
  void on_attempt(node_id peer, bool is_second_phase, monotonic now);
  /// True while a lower node's attempt makes progress. On slow links, competing with it would let neither finish.
  bool yields(monotonic now) const;

  /// The proposer for this node's own requests. Returns nothing while this node hears no majority: it is then the one
  /// that is cut off, and must not have the nodes removed that it misses.
  /// @param suspects the peers that the requests remove.
  std::optional<choice> for_own(const ring& known, const std::set<node_id>& suspects, monotonic now);
  /// The proposer for a peer's requests: this node, or a lower one that the peer may not reach.
  node_id for_peer(const ring& known, const std::set<node_id>& suspects, monotonic now) const;
  /// Leaves out the requests that would make a late or silent peer the only replica in sync, at the cost of one that is
  /// on time. Nobody could replace that peer. If its reason is real, it gets its turn with another proposer, or itself.
  roles_by_vnode trusted(const ring& known, roles_by_vnode requested, monotonic now) const;

private:
  struct running_turn {
    monotonic began{}, asked{};
  };

  const peer_report* heard(node_id peer, monotonic now) const;
  std::optional<node_id> first_candidate(const ring& known, const std::set<node_id>& suspects, monotonic now) const;

  node_id self_;
  times times_;
  std::map<node_id, peer_report> peers_;
  std::optional<running_turn> turn_;
  std::map<std::pair<node_id, bool>, monotonic> attempts_; // When each phase was first seen.
  std::set<node_id> passed_over_;
  monotonic passed_over_until_{};
};

} // namespace crema::protocol
