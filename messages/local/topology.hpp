// The ring and changes of it, inside a node.
#pragma once

#include "messages/client.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/topology/absence_watch.hpp"
#include "protocol/topology/sharding_job.hpp"
#include "protocol/topology/topology_costs.hpp"
#include "protocol/topology/topology_progress.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <functional>
#include <map>
#include <string>

namespace crema {

/// Ring manager -> replicas, then all others: the newest ring. Immutable.
struct ring_published {
  protocol::ring_ptr ring;
};

/// Replica -> ring manager: requests of older rings are refused from now on. Node -> ring manager: the ring holds for
/// the node's clients.
struct ring_taken {
  uint64_t epoch = 0;
};

/// Coordinator, replica -> ring manager: somebody knows a newer one.
struct ring_wanted {};

/// Replicas (of partitions that they are the primary of) and the gossiper (of those whose primary is silent) -> ring
/// manager: the next epoch should say this. It is void in any other epoch than the one after `epoch`.
struct roles_wanted {
  uint64_t epoch = 0;
  protocol::roles_by_vnode roles;
};

/// The replica that leads the source of a sharding job -> ring manager. It is void in any other epoch than the one
/// after `epoch`.
struct sharding_wanted {
  uint64_t epoch = 0;
  protocol::sharding_step step;
};

/// Handoff -> ring manager, which passes it on to the gossiper: how far this node is with what the ring gives to it and
/// takes from it, and what it knows of data directories.
struct move_progress {
  protocol::node_progress what;
  size_t bound_by = 0;                     ///< Members that have bound this node to its data directory, on disk.
  std::map<node_id, uint64_t> directories; ///< Of linked peers that have told, and of this node.
  std::map<node_id, uint64_t> first_met;   ///< Of each member the first one that this node met, on disk.
};

/// Ring manager -> gossiper: of this node.
struct own_progress {
  protocol::node_progress what;
};

/// Gossiper -> ring manager: the newest epoch that a peer knows, and how far it is.
struct peer_progress {
  node_id node{};
  uint64_t epoch = 0;
  protocol::node_progress what;
  protocol::node_usage usage;
  size_t reached = 0;             ///< The number of its peers that it hears.
  std::vector<node_id> reaches{}; ///< Those peers, from protocol::to_id_ranges().
  protocol::fitness state = protocol::fitness::fit;
  bool is_late = false; ///< Its link has just been late, or it is slow or on probation.
};

/// Ring manager -> gossiper: of this node's disk.
struct own_usage {
  protocol::node_usage what;
};

/// Node -> gossiper: whether this node is drained.
struct own_drain {
  bool drained = false;
};

/// Anyone -> node -> ring manager.
struct topology_query {
  topology_order order;
  std::function<void(std::string)> answer;
};

} // namespace crema
