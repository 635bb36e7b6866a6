// A second gateway, through which the node's own process writes while the ports for clients are still closed. It
// listens on the loopback interface without TLS, and admits only one user, whose password is random.
#pragma once

#include "apps/client/redis_url.hpp"
#include "gateway/gateway.hpp"
#include "protocol/ring/ring.hpp"

namespace crema {

class private_port {
public:
  /// @param of_node the options of the node's gateway. @param backend outlives this object.
  private_port(const gateway::options& of_node, client_backend& backend);

  /// @returns the address and the login.
  result<cli::redis_url> open();
  /// Passes the newest ring to the gateway.
  void follow(const protocol::ring& ring);

private:
  const std::string password_;
  gateway::gateway gateway_;
  uint64_t epoch_ = 0;
};

} // namespace crema
