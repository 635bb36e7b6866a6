// A node whose disk hangs cannot store a new ring, so its coordinators would not learn who has taken over, and their
// pops would stay open. They borrow the agreed ring from a peer's ring manager instead.
//
// A borrowed ring only routes requests. The node's replicas, votes and heartbeats keep to the stored one.
#pragma once

#include "actors/coordinator/request_peers.hpp"
#include "messages/peer.hpp"

#include <functional>

namespace crema {

class ring_borrower {
public:
  /// While this node's disk has a fault, asks the peers that know a newer ring for it, twice a second.
  void on_tick(const node_env& env, const request_peers& nodes, protocol::monotonic now,
               const std::function<void(node_id, const ring_message&)>& ask);
  /// @returns the ring in an answer, or null unless it is newer than `epoch`.
  static protocol::ring_ptr ring_in(const node_env& env, const ring_message& answer, uint64_t epoch);

private:
  protocol::monotonic next_question_{};
};

} // namespace crema
