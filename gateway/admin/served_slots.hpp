// The masters of the hash slots, as clients for Redis Cluster are told. Any node answers for any key, so clients that
// add up DBSIZE or SCAN over all masters are right only if there is one master. That is the default;
// `cluster-clients owners` sends them straight to an owner of each key instead.
#pragma once

#include "gateway/context/environment.hpp"

#include <vector>

namespace crema::gateway::resp {

/// Consecutive slots that one node serves.
struct slot_range {
  uint32_t first, last;
  size_t node; ///< Its place in the view.
};

/// The masters of all slots in one view. The next view may have other nodes.
struct served_slots {
  const cluster_view& view;
  /// By the places of nodes in the view. A drained or unfit node counts as down, unless no other node is up.
  std::vector<bool> up;
  std::vector<slot_range> ranges;

  /// A node without slots is shown as a replica of the first master.
  bool is_replica_of(size_t node, size_t master) const { return !serves(node) && master == ranges.front().node; }
  bool serves(size_t node) const;
  /// Null if the view has no owners.
  const cluster_view::node* master_of(uint32_t slot) const;
};

served_slots find_served_slots(const environment& env);

} // namespace crema::gateway::resp
