// Through which peer a node reaches another one that it has no working link to. Peers tell in their heartbeats whom
// they reach themselves, so a route has one relay at most.
#pragma once

#include "base/types.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace crema::protocol {

/// The first and the last id of each run of consecutive ids, so that a heartbeat does not grow with the cluster.
/// @pre `nodes` is ascending.
std::vector<node_id> to_id_ranges(const std::vector<node_id>& nodes);
/// Returns at most 65,536 ids.
std::vector<node_id> from_id_ranges(const std::vector<node_id>& ranges);

class relay_routes {
public:
  using monotonic = std::chrono::nanoseconds;
  struct change {
    node_id node;
    std::optional<node_id> via; ///< Nothing: there is no route any more, or none is needed.
  };

  /// @param delay the time for which a route must have been needed and possible. Nodes notice at different times that
  /// another one has stopped or started, and that is no broken link.
  relay_routes(node_id self, monotonic delay) : self_(self), delay_(delay) {}

  void on_liveness(node_id peer, bool up);
  /// Ignored unless the peer is up.
  void on_reached(node_id peer, std::vector<node_id> nodes);
  /// To be called after these, and at intervals. A route stays the same for as long as it works.
  /// Looks only at the nodes that need a route and can have one.
  std::vector<change> update(monotonic now);

  bool is_up(node_id peer) const { return reached_by_.contains(peer); }
  /// From each node that has a route to its relay.
  const std::map<node_id, node_id>& routes() const { return routes_; }

private:
  struct detour {
    std::set<node_id> relays;
    std::optional<monotonic> possible_since;
  };

  node_id self_;
  monotonic delay_;
  std::map<node_id, std::vector<node_id>> reached_by_; // For each peer that is up; ascending.
  std::map<node_id, detour> detours_;                  // For each node that is down here and that a peer reaches.
  std::map<node_id, node_id> routes_;
};

} // namespace crema::protocol
