// Accepts RESP connections and deals them out to the threads that serve them.
#pragma once

#include "gateway/resp/busy_watch.hpp"
#include "gateway/resp/return_watch.hpp"
#include "gateway/resp/worker.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace crema::gateway::resp {

class server {
public:
  server(environment& env, client_backend& backend);
  ~server();

  /// @returns an error in words if it cannot listen.
  std::optional<std::string> start();
  /// Stops accepting, lets commands in flight finish (options::stop_grace), closes all connections. May be called
  /// twice.
  void stop();
  /// environment::sends_clients_away() has changed.
  void drained();
  /// environment::ready() has become true.
  void ready();
  /// See gateway::await_revoked_writes().
  void await_revoked_writes(const std::function<void()>& then);
  /// The node reaches a majority again.
  void returned();
  /// Where it listens, once started.
  uint16_t port() const { return port_; }

private:
  /// One address to listen at: "localhost" has two.
  struct door {
    explicit door(boost::asio::io_context& loop) : acceptor(loop), retry(loop) {}
    boost::asio::ip::tcp::acceptor acceptor;
    boost::asio::ip::tcp::endpoint peer; // Of the connection being accepted.
    boost::asio::steady_timer retry;
    bool is_sentinel = false;
    /// The acceptor and its sockets only carry the descriptors then, and must not be asked for their endpoints.
    bool is_unix = false;
  };
  /// Listens at all addresses or at none. @param port 0 is replaced by the system's choice. @returns an error in words.
  std::optional<std::string> open_doors(uint16_t& port, bool is_sentinel);
  std::optional<std::string> open_sentinel_port();
  std::optional<std::string> open_unix_socket();
  client_info describe_client(const door& at, const boost::asio::ip::tcp::socket& socket) const;
  void accept(door& at);
  void accepted(door& at, const boost::system::error_code& e, boost::asio::ip::tcp::socket socket);
  void accept_later(door& at);
  void watch_workers();

  environment& env_;
  boost::asio::io_context doors_loop_{1}; // Also the clock of the workers.
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{doors_loop_.get_executor()};
  std::thread thread_; // Runs it.
  std::vector<std::unique_ptr<worker>> workers_;
  std::vector<std::unique_ptr<door>> doors_;
  std::vector<worker*> responsive_; // The workers that get new connections.
  boost::asio::steady_timer watch_timer_{doors_loop_};
  busy_watch busy_watch_{env_, doors_loop_};
  return_watch return_watch_;
  size_t next_ = 0; // Worker to get the next connection.
  bool out_of_descriptors_ = false;
  std::atomic<bool> running_{false};
  uint16_t port_ = 0;
};

} // namespace crema::gateway::resp
