// What the actors of a node tell each other about other nodes.
#pragma once

#include "messages/peer.hpp"
#include "protocol/link/link_loss.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace crema {

/// Transport -> node -> coordinators, gossiper, handoff: there is a link to `node`, and its actors are these.
struct peer_linked {
  node_id node{};
  peer_handles handles;
  uint16_t version = message_version_newest; ///< What is to be spoken with it.
  uint64_t incarnation = 0;                  ///< Of its process; 0: not known.
};

/// The link is gone; its handles are dead for good.
struct peer_unlinked {
  node_id node{};
  std::string why;
  link_loss loss = link_loss::other;
};

/// Transport -> node: a lane's own link to a peer has opened or closed. The node counts them for its status.
struct lane_link_changed {
  bool is_open = false;
};

/// Gossiper -> node, coordinators; node -> handoff.
struct peer_liveness {
  node_id node{};
  bool up = false;
  std::string why;
  link_loss loss = link_loss::other;
};

/// Gossiper -> node, coordinators: requests for a peer that is not up go through another one
/// (actors/gossiper/relay.hpp).
struct peer_route {
  node_id node{};
  std::optional<node_id> via; ///< Nothing: there is no such route any more.
  caf::actor relay;           ///< The gossiper of `via`.
  uint16_t version = 0;       ///< The newest version of messages that both links of the route are known to speak.
};

/// Gossiper -> coordinators, handoff: the newest time of its own clock that a peer has sent (heartbeat::time), give or
/// take a second. Told before the peer is called up.
struct peer_time {
  node_id node{};
  int64_t time = 0;
  std::chrono::nanoseconds round_trip{}; ///< The shortest since the last such message. 0: not known.
};

/// Gossiper -> node, coordinators: what a peer says of itself, and whether it is slow, when that changes.
struct peer_notice {
  node_id node{};
  bool drained = false;
  std::string release; ///< Empty: not known.
  bool is_slow = false;
  std::string unfit{}; ///< Why it cannot serve clients; empty if it can.
};

/// Gossiper -> coordinators, node: all of the node's replicas know this epoch, and so they will after a crash.
struct peer_epoch {
  node_id node{};
  uint64_t epoch = 0;
};

} // namespace crema
