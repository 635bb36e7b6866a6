// A listening socket, and the thread whose loop runs its HTTP connections.
#pragma once

#include "gateway/http/connection.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <spdlog/fwd.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

namespace crema::gateway::http {

class listener {
public:
  /// @param host outlives the listener, whose connections end with it.
  listener(connection_host& host, uint32_t connections_max, std::shared_ptr<spdlog::logger> log)
      : host_(host), connections_max_(connections_max), log_(std::move(log)) {}
  ~listener() { stop(); }
  listener(const listener&) = delete;
  listener& operator=(const listener&) = delete;

  /// The response to a client that is not let in; empty: it is. Optional; set before start().
  std::function<std::string(const boost::asio::ip::tcp::socket&)> refusal;

  /// @returns an error in words if it cannot listen.
  std::optional<std::string> start(const std::string& host, uint16_t port);
  /// Ends the thread. No handler runs afterwards.
  void stop();
  uint16_t port() const { return acceptor_.local_endpoint().port(); }
  boost::asio::io_context& loop() { return loop_; }

private:
  void run();
  void accept();
  void admit(boost::asio::ip::tcp::socket socket);

  connection_host& host_;
  uint32_t connections_max_;
  std::shared_ptr<spdlog::logger> log_;
  bool failing_ = false; ///< The last accept failed.
  boost::asio::io_context loop_{1};
  boost::asio::ip::tcp::acceptor acceptor_{loop_};
  boost::asio::steady_timer retry_{loop_};
  std::thread thread_;
};

} // namespace crema::gateway::http
