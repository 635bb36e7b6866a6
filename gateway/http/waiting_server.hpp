// The HTTP port of a node that is no member yet: /live is 200, and every other path is 503 with the reason.
#pragma once

#include "config/tls/credentials.hpp"

#include <spdlog/fwd.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace crema::gateway::http {

class waiting_server {
public:
  /// @param tls null: clients do not use it.
  waiting_server(const std::string& why, std::shared_ptr<tls::credentials> tls, std::shared_ptr<spdlog::logger> log);
  ~waiting_server();
  waiting_server(const waiting_server&) = delete;
  waiting_server& operator=(const waiting_server&) = delete;

  /// @returns an error in words if it cannot listen.
  std::optional<std::string> start(const std::string& host, uint16_t port);

private:
  struct implementation;
  std::unique_ptr<implementation> implementation_;
};

} // namespace crema::gateway::http
