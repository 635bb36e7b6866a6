// A coordinator's link to the replicas of one node, with the operations that wait for the next flush.
#pragma once

#include "actors/interfaces.hpp"
#include "actors/node_env.hpp"

namespace crema {

struct coordinator_peer {
  struct outgoing {
    std::vector<replica_op> ops;
    size_t bytes = 0;
    size_t expected = 0; // As many operations as the last message had.
  };

  bool linked = false;
  bool up = false;
  std::string why = "not linked yet";
  link_loss loss = link_loss::other;
  int64_t time = 0;                 // The peer's clock, as last heard.
  std::vector<caf::actor> replicas; // By shard.
  std::vector<outgoing> out;        // By shard.
  uint16_t version = 0;             // The message version of the link.
  peer_route route;
  outgoing relayed;
  caf::actor ring_manager; // Null unless it is linked.

  bool usable() const { return (linked && up) || route.via; }
  /// One request can name the partitions that have the same group. @pre usable()
  size_t request_group(partition_id partition) const { return route.via ? partition : partition % replicas.size(); }
  std::string why_not_direct(const node_env& env) const {
    return route.via ? why + "; asked through " + env.name_of(*route.via) : why;
  }
};

} // namespace crema
