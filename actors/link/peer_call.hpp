// A call from a node of another cluster, or any member's call to a node that has no cluster.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>

namespace crema {

struct peer_call {
  std::string node;       ///< The caller's name. Empty: it failed to prove the secret or its certificate.
  std::string host;       ///< With a port, the host that the caller advertises. Else the source of its connection.
  uint16_t peer_port = 0; ///< 0: the caller has not introduced itself, which older releases never do.

  friend bool operator<(const peer_call& a, const peer_call& b) {
    return std::tie(a.node, a.host, a.peer_port) < std::tie(b.node, b.host, b.peer_port);
  }
};

} // namespace crema
