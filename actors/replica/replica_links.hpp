// The replicas of all nodes, for partitions whose replicas speak to each other.
#pragma once

#include "actors/loop/loop_actor.hpp"
#include "actors/node_env.hpp"
#include "actors/replica/log_outbox.hpp"
#include "messages/local.hpp"
#include "messages/peer.hpp"
#include "protocol/link/pieces.hpp"

#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace crema {

class replica_links {
public:
  static constexpr std::chrono::milliseconds interval{100}; ///< How often partitions look whether something is due.

  void add(const node_env& env, const peer_linked& x);
  void remove(node_id node) {
    peers_.erase(node);
    coming_.erase(node);
  }

  /// True if `sender` runs on `node`, and so is no relay.
  bool runs_on(const caf::strong_actor_ptr& sender, node_id node) const {
    const auto* x = find_value(peers_, node);
    return x != nullptr && !x->replicas.empty() && x->replicas.front().node() == sender->node();
  }
  void set_route(const peer_route& x) { relays_[x.node] = x.via.value_or(x.node); }

  /// Joins small messages for one replica, and cuts large ones into pieces. Those for nodes without a link are lost.
  /// @returns whether all that were sent are routine.
  bool send(loop_actor& self, const node_env& env, uint64_t epoch, log_outbox& messages);
  /// Sends a receipt if the current message is a piece. @returns true if it is a receipt itself.
  bool take_receipt(loop_actor& self, const node_env& env, const log_batch& x);
  /// @returns the messages, unless more of them is to come.
  std::optional<std::string> receive(log_batch& x) { return coming_[x.from].add(std::move(x.messages)); }

private:
  struct together {
    uint64_t count = 0;
    std::string bytes;
  };
  struct peer {
    std::vector<caf::actor> replicas; // By shard.
    uint16_t version = 0;
    std::vector<together> collected; // By shard, during send().
    protocol::piece_queue queue;
  };
  std::map<node_id, peer> peers_;
  std::map<node_id, protocol::joined_pieces> coming_;
  std::map<node_id, node_id> relays_; // The first hop to nodes whose link is or was broken.
  bool has_queued_ = false;           // Some peer may have messages that wait for a receipt.
};

} // namespace crema
