// Whether two nodes would accept each other's certificates. A link that is open is not checked again when the files
// change, so the members compare these lists to notice a mistake before the next restart.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

namespace crema::tls {

/// Both lists have hashes of public keys. An empty one is not known.
struct peer_trust {
  std::vector<std::string> chain;   ///< From the node's certificate up to its root.
  std::vector<std::string> trusted; ///< The node's authorities.

  bool refuses(const peer_trust& other) const {
    return !trusted.empty() && !other.chain.empty() &&
           std::ranges::find_first_of(trusted, other.chain) == trusted.end();
  }
};

} // namespace crema::tls
