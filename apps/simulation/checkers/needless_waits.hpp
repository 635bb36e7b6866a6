// The availability of causal reads: an owner must not refuse a read if its version of the key is, or has replaced,
// every version that the session has seen. The versions are taken from the record of all writes.
#pragma once

#include "apps/simulation/checkers/history.hpp"

#include <vector>

namespace crema::simulation {

struct able_owners {
  std::vector<size_t> nodes;
  uint64_t starts_and_deaths = 0; ///< A node that has been restarted since may have lost its version.
};

/// To be called when the read is sent. No owner counts if the session has forgotten the keys of some of its writes.
able_owners able_to_serve(const world& w, vnode_id vnode, const client_request& read);
/// Reports a reply that names one of these owners as lacking something.
void check_refusal(world& w, const able_owners& able, const operation& read, const client_reply& reply);

} // namespace crema::simulation
