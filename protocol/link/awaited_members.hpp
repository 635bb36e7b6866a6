// New members that a node has heard of and is not linked to yet. They are not down: requests that need one wait for its
// first link, within their own deadlines. A member that has not come within some seconds is down like any other, and so
// is one that was linked and is lost.
#pragma once

#include "protocol/ring/ring.hpp"

#include <chrono>
#include <map>
#include <vector>

namespace crema::protocol {

class awaited_members {
public:
  using monotonic = std::chrono::nanoseconds;
  static constexpr std::chrono::seconds patience{5}; ///< For a new member to start and to be dialled.

  /// This node starts with `first`: of its members only those are new that are about to join.
  void begin(const ring& first, node_id self, monotonic now);
  /// The members of `newer` that `older` does not have are awaited.
  void on_ring(const ring& older, const ring& newer, monotonic now);
  /// The node is linked and up. @returns whether it was awaited.
  bool arrived(node_id node) { return until_.erase(node) > 0; }
  /// @returns those that have not come in time; they are awaited no longer.
  std::vector<node_id> give_up(monotonic now);

  bool include(node_id node) const { return until_.contains(node); }
  std::vector<node_id> among(const std::vector<node_id>& nodes) const;

private:
  void await(node_id node, monotonic now);

  std::map<node_id, monotonic> until_;
};

} // namespace crema::protocol
