// Challenge and response on a new connection without TLS, before CAF sees it. Each side proves that it knows the
// cluster secret, and the secret itself is never sent.
//
//   dialler -> acceptor: a random challenge        dialler -> acceptor: proof over both challenges
//   acceptor -> dialler: a random challenge        acceptor -> dialler: proof over both challenges and that proof
#pragma once

#include "config/peer_secret.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace crema {

class secret_exchange {
public:
  /// Every message begins with this. Neither CAF nor TLS begins with its first byte.
  static constexpr std::string_view prefix = "SECRET1\n";
  static constexpr const char* another_secret = "it has another cluster secret";
  enum class side : uint8_t { dialled, accepted };
  enum class state : uint8_t { done, wants_read, failed };

  /// @param fd does not block, and stays the caller's.
  secret_exchange(std::shared_ptr<const config::peer_secret> secret, int fd, side by)
      : secret_(std::move(secret)), fd_(fd), by_(by) {}

  /// Goes as far as it can without waiting. It reads nothing beyond the last message.
  state step();
  /// Whether the other side has taken part at all.
  bool is_answered() const { return transcript_.size() >= 2 * message_bytes; }
  const std::string& error() const { return error_; }

private:
  static constexpr size_t message_bytes = prefix.size() + config::peer_secret::proof_bytes;

  state send(bool is_proof);
  state receive(bool is_proof);
  state fail(std::string why);

  std::shared_ptr<const config::peer_secret> secret_;
  int fd_;
  side by_;
  size_t which_ = 0;       ///< The secret that the dialler has proved.
  std::string transcript_; ///< All whole messages so far.
  std::string partial_;
  std::string error_;
};

} // namespace crema
