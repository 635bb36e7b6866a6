#include "gateway/http/waiting_server.hpp"

#include "gateway/http/listener.hpp"

namespace crema::gateway::http {

struct waiting_server::implementation {
  static constexpr uint32_t connections_max = 16;

  explicit implementation(std::shared_ptr<spdlog::logger> log) : port(host, connections_max, std::move(log)) {}

  connection_host host;
  listener port;
};

waiting_server::waiting_server(const std::string& why, std::shared_ptr<tls::credentials> tls,
                               std::shared_ptr<spdlog::logger> log)
    : implementation_(std::make_unique<implementation>(std::move(log))) {
  auto& host = implementation_->host;
  host.tls = std::move(tls);
  host.to_redis = "-ERR this port speaks HTTP\r\n";
  host.check = [why](const route& r, const exchange&) {
    return r.what == page::live ? std::nullopt : std::optional{make_problem("starting", "the node is " + why)};
  };
  host.serve = [](const route&, const exchange_ptr& to) {
    to->answer(make_response(to->asked(), status::ok, "text/plain", "ok"));
  };
}

waiting_server::~waiting_server() = default;

std::optional<std::string> waiting_server::start(const std::string& host, uint16_t port) {
  return implementation_->port.start(host, port);
}

} // namespace crema::gateway::http
