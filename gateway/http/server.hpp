// The HTTP server, on a thread of its own: the data (data_service.hpp), and pages for operators.
#pragma once

#include "gateway/context/environment.hpp"
#include "messages/client.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace crema::gateway::http {

/// What the pages for operators show. Called on the server's thread.
struct pages {
  /// /metrics, as Prometheus text, from the status (empty, if it did not come in time).
  std::function<std::string(const std::string& json)> metrics;
};

class server {
public:
  /// It takes http_connections_max() connections. Whoever comes when there are so many is told that, and sent away.
  server(resp::environment& env, client_backend& backend, pages shown);
  ~server();

  /// @returns an error in words if it cannot listen.
  std::optional<std::string> start(const std::string& host, uint16_t port);
  /// Closes everything at once. May be called twice.
  void stop();
  uint16_t port() const { return port_; }

private:
  struct implementation;
  std::unique_ptr<implementation> implementation_; ///< Null once stopped.
  uint16_t port_ = 0;
};

} // namespace crema::gateway::http
