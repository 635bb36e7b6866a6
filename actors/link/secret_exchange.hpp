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
  enum class state : uint8_t { done, wants_read, failed };

  // `fd` does not block, and stays the caller's.
  /// @param which the key to prove.
  static secret_exchange dial(std::shared_ptr<const config::peer_secret> secret, int fd, size_t which) {
    return {std::move(secret), fd, side::dialled, which, which + 1};
  }
  static secret_exchange accept(std::shared_ptr<const config::peer_secret> secret, int fd, bool takes_former_keys) {
    auto count = secret->count(takes_former_keys);
    return {std::move(secret), fd, side::accepted, 0, count};
  }

  /// Goes as far as it can without waiting. It reads nothing beyond the last message.
  state step();
  /// Whether the other side has taken part at all.
  bool is_answered() const { return transcript_.size() >= 2 * message_bytes; }
  const std::string& error() const { return error_; }

private:
  enum class side : uint8_t { dialled, accepted };
  static constexpr size_t message_bytes = prefix.size() + config::peer_secret::proof_bytes;

  secret_exchange(std::shared_ptr<const config::peer_secret> secret, int fd, side by, size_t which, size_t end)
      : secret_(std::move(secret)), fd_(fd), by_(by), which_(which), end_(end) {}

  state send(bool is_proof);
  state receive(bool is_proof);
  state fail(std::string why);

  std::shared_ptr<const config::peer_secret> secret_;
  int fd_;
  side by_;
  size_t which_;           ///< The key that the dialler has proved.
  size_t end_;             ///< The keys from this one on do not count.
  std::string transcript_; ///< All whole messages so far.
  std::string partial_;
  std::string error_;
};

} // namespace crema
