// The peers with which a node exchanges leases: those that share a strong partition with it.
//
// Safety does not depend on this set. A node answers the requests of every peer and remembers what it has granted, and
// a primary that lacks a lease does not serve.
#pragma once

#include "protocol/ring/ring.hpp"

#include <set>
#include <vector>

namespace crema::protocol {

struct lease_partners {
  /// Backups are partners of each other too, so that a new primary already holds its leases. So are next owners.
  std::set<node_id> all;
  /// The partners that lead a shared partition. A fencing vote against another one would change nothing.
  std::vector<node_id> primaries;
};

lease_partners lease_partners_of(const ring& known, node_id self);

} // namespace crema::protocol
