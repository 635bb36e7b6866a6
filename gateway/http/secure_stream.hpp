// A client's connection, which goes over to TLS if the client begins with it. Reads and writes are tried at once; only
// when the socket would block do they wait in the event loop.
#pragma once

#include "config/tls/credentials.hpp"
#include "config/tls/socket.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace crema::gateway::http {

/// One thing at a time. Not templates: what they make of each read and write took a minute to compile.
class secure_stream : public std::enable_shared_from_this<secure_stream> {
public:
  using error = boost::system::error_code;
  /// Called by the event loop, never at once.
  using on_done = std::function<void(const error& e, size_t size)>;

  explicit secure_stream(boost::asio::ip::tcp::socket socket);

  /// What begins from now on has so much time, and a write for each piece that the client takes. Then the connection is
  /// closed.
  void expires_after(std::chrono::steady_clock::duration limit);

  /// Waits for the first byte, and shakes hands if it is one of TLS. @pre nothing has been read.
  void begin(std::shared_ptr<tls::credentials> own, on_done then);
  bool encrypted() const { return tls_ != nullptr; }
  /// In the client's certificate; empty: it has shown none.
  std::string shown_name() const;

  void read_some(char* to, size_t max, on_done then);
  /// All of it. The bytes must stay where they are.
  void write(std::string_view from, on_done then) { write_rest(from, 0, std::move(then)); }
  /// Tells the client that nothing more comes.
  void say_end();
  bool has_client_closed();

private:
  void shake_hands(on_done then);
  void write_rest(std::string_view from, size_t written, on_done then);
  void wait(boost::asio::ip::tcp::socket::wait_type until, std::function<void()> go_on);
  void tell(on_done then, const error& e, size_t size);

  boost::asio::ip::tcp::socket socket_;
  boost::asio::steady_timer limit_;
  std::chrono::steady_clock::duration allowed_{0};
  std::chrono::steady_clock::time_point ends_;
  std::unique_ptr<tls::socket> tls_; // Null: the connection is not encrypted.
};

} // namespace crema::gateway::http
