// Assigns the primaries of sharded buckets evenly to their in-sync owners, within primary_zone where that is possible.
//
// Invariant: the assignment follows from the ring alone, and a handover does not change it. So all primaries have the
// same goal, and no role moves back and forth.
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::protocol::strong {

class primary_spread {
public:
  /// The assignment changes with each partition that a returning node has caught up with. Moves that only serve the
  /// balance wait until it has been the same for this time.
  static constexpr tunable_time steady_after{std::chrono::seconds{8}, 500, 4000};

  /// @param configured the configuration's value of cluster-clients.
  void on_ring(const ring& known, bool configured, lease_instant now);
  /// The node that should lead now. Empty if the primaries of this bucket follow their clients instead.
  std::optional<node_id> assigned(vnode_id vnode, node_id primary, lease_instant now) const;

private:
  struct assignment {
    ring_table candidates;
    std::vector<node_id> leaders;
    lease_instant steady_from{};
  };
  std::map<bucket_id, assignment> buckets_;
  std::map<node_id, uint32_t> weights_;
};

} // namespace crema::protocol::strong
