// The gossiper's part in getting around a broken link: it finds routes for this node's coordinators, and passes on the
// messages of peers that use this node as their relay (docs/internals/eventual.md, "Broken links").
#pragma once

#include "actors/node_env.hpp"
#include "messages/local.hpp"
#include "messages/relayed.hpp"
#include "protocol/clients/steady_contact.hpp"
#include "protocol/link/relay_routes.hpp"

#include <caf/event_based_actor.hpp>

#include <map>
#include <vector>

namespace crema {

class relay {
public:
  /// @param listeners are sent a peer_route for each change.
  relay(caf::event_based_actor& self, env_ptr env, std::vector<caf::actor> listeners);

  void on_linked(const peer_linked& x);
  void on_unlinked(node_id node);
  /// After the listeners have heard of it.
  void on_liveness(node_id node, bool up);
  void on_heartbeat(const heartbeat& h);
  void on_tick();
  /// The peers to which this node can relay, in ascending order.
  std::vector<node_id> reaches() const;
  /// See heartbeat::older_links.
  std::map<node_id, uint16_t> older_links() const;
  /// The number of nodes to which a linked peer can relay.
  size_t reached_by(node_id node) const { return peers_.at(node).reached; }

  /// Sends the message of a client of this node to all peers that may have a subscriber, directly or by their routes.
  void publish(const publication& x);
  /// Takes a note one step towards the gateway that it is for.
  void pass_on(client_note& x);

  // The current message is from a peer that uses this node as its relay.
  void forward(relayed_batch& x);
  void forward(relayed_publication& x);
  caf::result<scrub_found> forward(relayed_listing& x);
  caf::result<count_reply> forward(relayed_count& x);
  caf::result<feed_reply> forward(relayed_feed& x);
  caf::result<inspect_reply> forward(relayed_inspection& x);
  /// Returns a replica's answers to the coordinators that have asked.
  void send_back(answer_batch& x);

private:
  struct peer {
    peer_handles handles;
    uint16_t version = 0;
    protocol::steady_contact contact;
    int64_t time = 0;               // Its newest heartbeat::time.
    bool is_down = false;           // Unlike a peer that has just linked, and has not been heard yet.
    std::vector<node_id> reaches{}; // As in its last heartbeat; empty while it is down.
    size_t reached = 0;             // The number of nodes in `reaches`.
    bool reaches_self = false;
    std::map<node_id, uint16_t> older_links{}; // As in its last heartbeat.

    /// The message version of a route to `node` through this peer.
    uint16_t version_towards(node_id node) const;
  };
  /// Coordinators number their requests independently, so operations get new numbers here.
  struct forwarded_batch {
    caf::actor coordinator;
    uint16_t version = 0;
    std::vector<uint64_t> requests;            // The coordinator's numbers.
    protocol::monotonic at{}, progressed_at{}; // A long request keeps its batch known.
  };

  protocol::monotonic now() const { return self_.clock().now().time_since_epoch(); }
  void update_routes();
  void tell_route(node_id node, std::optional<node_id> via);
  /// The peer through which a message goes to `node`, which may be that node. Null: there is none.
  const peer* first_hop(node_id node) const;
  void tell_gateway();
  /// Null: there is no link to it, or the message is in an unknown version.
  const peer* target(uint16_t version, node_id to) const;
  template <class Reply, class Request>
  caf::result<Reply> ask(relayed<Request>& x, partition_id partition);

  caf::event_based_actor& self_;
  env_ptr env_;
  std::vector<caf::actor> listeners_;
  protocol::relay_routes routes_;
  std::map<node_id, peer> peers_;                 // Linked ones.
  std::map<uint64_t, forwarded_batch> forwarded_; // By the new number of the first operation.
  uint64_t next_request_ = 1;
  std::map<node_id, bool> reachable_; // As the gateway was told.
};

} // namespace crema
