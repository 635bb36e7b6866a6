// A small blocking RESP2 client for the command line. Trusts the server no more than the server trusts clients:
// lengths, counts and nesting are bounded, and every call has a deadline.
#pragma once

#include "config/address.hpp"
#include "config/tls/socket.hpp"
#include "storage/files.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

using config::address;

struct resp_reply {
  enum class kind : uint8_t { text, error, integer, bulk, nil, array };
  kind what = kind::nil;
  std::string text; ///< text, error (with its code), bulk.
  int64_t integer = 0;
  std::vector<resp_reply> elements;

  bool is_error() const { return what == kind::error; }
};

/// What a node refused with, without the first word "ERR", which says nothing.
std::string without_code(const std::string& refusal);

/// As clients send it.
void append_command(std::string& bytes, const std::vector<std::string>& words);

class resp_client {
public:
  /// @param timeout of connecting, and of each call.
  explicit resp_client(std::chrono::milliseconds timeout) : timeout_(timeout) {}
  /// From the next call on.
  void set_timeout(std::chrono::milliseconds timeout) { timeout_ = timeout; }

  /// @returns false, and error() says why.
  bool connect(const address& where);
  /// Connects to a server that is not a node, without the cluster's login and TLS. @param context null: no TLS.
  bool connect_to_other(const address& where, SSL_CTX* context);
  /// Sends one command and waits for its reply; nothing if the connection failed: then it is of no more use.
  std::optional<resp_reply> call(const std::vector<std::string>& words);
  /// Sends AUTH with each of passwords_to_try(), until one is right. @param user empty: the form without a user.
  std::optional<resp_reply> authenticate(const std::string& user, const std::string& password);
  /// A command of a pipeline: it is sent when a reply is waited for, or when much has gathered. The caller bounds what
  /// is not answered yet: the node stops reading at 32 MiB, and then both would wait.
  /// @returns false if the connection failed.
  bool queue(const std::vector<std::string>& words);
  /// The reply to the first queued command that has none yet; nothing if the connection failed.
  std::optional<resp_reply> receive();
  /// Sends the queued commands now. @returns false if the connection failed.
  bool flush();
  /// All received bytes that no reply has used, valid until the next call that receives. Empty if none arrive within
  /// `wait`; nothing if the connection failed.
  std::optional<std::string_view> receive_bytes(std::chrono::milliseconds wait);
  /// Names the node's address.
  const std::string& error() const { return error_; }
  const address& where() const { return where_; }

private:
  using clock = std::chrono::steady_clock;

  bool fail(std::string why);
  bool open(const address& where);
  bool dial(const address& where, bool from_loopback = false);
  bool log_in();
  bool not_a_node(const char* why);
  bool wait_for(int fd, short events);
  /// @returns false, with errno, if the time is over.
  bool wait_for(tls::socket::state state);
  bool begin_tls(SSL_CTX* of_other = nullptr);
  bool send_all(std::string_view bytes);
  bool send_queued();
  ssize_t receive(char* to, size_t max);
  /// @param may_time_out silence until the deadline is no failure.
  bool fill(bool may_time_out = false);
  bool read_line(std::string& line);
  bool read_bytes(size_t size, std::string& bytes);
  bool read_reply(resp_reply& reply, size_t depth);

  std::chrono::milliseconds timeout_;
  clock::time_point deadline_;
  address where_;
  bool is_other_ = false; ///< The server is not a node of the cluster.
  storage::descriptor socket_;
  std::unique_ptr<tls::socket> tls_; ///< Null: the connection is not encrypted.
  std::string queued_;               ///< Not sent yet.
  std::string buffer_;               ///< Received, from read_ on not used yet.
  size_t read_ = 0;
  size_t reply_bytes_ = 0; ///< Of the current reply, so far.
  std::string error_;
};

} // namespace crema::cli
