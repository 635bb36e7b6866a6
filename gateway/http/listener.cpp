#include "gateway/http/listener.hpp"

#include "config/start_thread.hpp"
#include "gateway/wire/sockets.hpp"

#include <spdlog/spdlog.h>

#include <utility>

namespace crema::gateway::http {

using boost::asio::ip::tcp;

namespace {

constexpr std::chrono::milliseconds accept_pause{100};
constexpr std::string_view too_many_connections = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n"
                                                  "Content-Type: text/plain\r\nContent-Length: 21\r\n\r\n"
                                                  "too many connections\n";

} // namespace

std::optional<std::string> listener::start(const std::string& host, uint16_t port) {
  if (auto failure = listen(acceptor_, host, port))
    return failure;
  accept();
  thread_ = config::start_thread("crema-http", [this] { run(); });
  return {};
}

void listener::stop() {
  loop_.stop();
  if (thread_.joinable())
    thread_.join();
}

/// A handler that throws lets go of its connection, which closes it.
void listener::run() {
  for (;;)
    try {
      loop_.run();
      return;
    } catch (const std::exception& e) {
      log_->error("an HTTP connection is closed after an internal error: {}", e.what());
    }
}

void listener::admit(tcp::socket socket) {
  if (auto response = refusal ? refusal(socket) : ""; !response.empty())
    send_away(socket, response);
  else if (host_.open < connections_max_)
    std::make_shared<connection>(std::move(socket), host_)->begin();
  else
    send_away(socket, too_many_connections);
}

void listener::accept() {
  acceptor_.async_accept([this](const boost::system::error_code& e, tcp::socket socket) {
    if (!acceptor_.is_open())
      return;
    if (!e) {
      failing_ = false;
      accept();
      return admit(std::move(socket));
    }
    if (!std::exchange(failing_, true)) // Out of descriptors, most likely.
      log_->warn("cannot accept HTTP connections: {}; trying again every {} ms", e.message(), accept_pause.count());
    retry_.expires_after(accept_pause);
    retry_.async_wait([this](const boost::system::error_code& cancelled) {
      if (!cancelled)
        accept();
    });
  });
}

} // namespace crema::gateway::http
