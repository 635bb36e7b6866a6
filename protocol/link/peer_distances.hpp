// How far the other members are: first by their zones, then by the round trips of heartbeats. Members with similar
// round trips get the same rank, so that they still share the load.
#pragma once

#include "protocol/ring/ring.hpp"

#include <chrono>
#include <vector>

namespace crema::protocol {

class peer_distances {
public:
  using duration = std::chrono::nanoseconds;

  void on_ring(const ring& now, node_id self);
  void set_round_trip(node_id node, duration round_trip);

  /// Lower is nearer. A member that has not been measured counts as the nearest of its kind, local or remote.
  uint32_t rank(node_id node) const { return (is_remote(node) ? 1U << 16 : 0) + of(node).tier; }
  /// True for a member of another zone.
  bool is_remote(node_id node) const { return of(node).is_remote; }
  /// True for a member of another zone whose round trip exceeds the noise of scheduling.
  bool is_distant(node_id node) const { return is_remote(node) && of(node).tier > 0; }
  size_t remote_members() const { return remote_members_; }
  /// 0: not known.
  duration round_trip(node_id node) const { return of(node).round_trip; }

private:
  struct peer {
    duration round_trip{};
    uint32_t tier = 0;
    bool is_remote = false;
  };
  peer of(node_id node) const { return to_index(node) < peers_.size() ? peers_[to_index(node)] : peer{}; }
  peer& at(node_id node);

  std::vector<peer> peers_; // By node index.
  size_t remote_members_ = 0;
};

} // namespace crema::protocol
