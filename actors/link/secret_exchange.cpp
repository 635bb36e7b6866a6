#include "actors/link/secret_exchange.hpp"

#include <openssl/crypto.h>

#include <cerrno>
#include <utility>

#include <sys/socket.h>

namespace crema {

secret_exchange::state secret_exchange::step() {
  for (size_t turn = transcript_.size() / message_bytes; turn < 4; ++turn) {
    auto is_own = (turn % 2 == 0) == (by_ == side::dialled);
    if (auto now = is_own ? send(turn >= 2) : receive(turn >= 2); now != state::done)
      return now;
  }
  return state::done;
}

secret_exchange::state secret_exchange::send(bool is_proof) {
  auto message = std::string{prefix} + (is_proof ? secret_->proof(which_, transcript_)
                                                 : config::random_bytes(config::peer_secret::proof_bytes));
  transcript_ += message;
  // The buffer of a new socket takes so few bytes at once.
  auto sent = ::send(fd_, message.data(), message.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  return sent == static_cast<ssize_t>(message_bytes) ? state::done : fail("the connection was closed");
}

secret_exchange::state secret_exchange::receive(bool is_proof) {
  char bytes[message_bytes];
  auto got = ::recv(fd_, bytes, message_bytes - partial_.size(), MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR))
    return state::wants_read;
  if (got <= 0 && is_proof && by_ == side::dialled)
    return fail("it closed the connection: the handshake took too long, or it is an older release with another secret");
  if (got <= 0)
    return fail("it closed the connection before it proved the cluster secret");
  partial_.append(bytes, static_cast<size_t>(got));
  if (partial_.compare(0, prefix.size(), prefix.substr(0, partial_.size())) != 0)
    return fail("it has no cluster secret");
  if (partial_.size() < message_bytes)
    return state::wants_read;
  auto is_right = [this] {
    auto expected = secret_->proof(which_, transcript_);
    return CRYPTO_memcmp(expected.data(), partial_.data() + prefix.size(), expected.size()) == 0;
  };
  while (is_proof && !is_right())
    if (++which_ == end_) {
      // Random bytes in place of the proof let the dialler tell a refusal from a timeout, and reveal nothing.
      if (by_ == side::accepted)
        send(false);
      return fail(another_secret);
    }
  transcript_ += std::exchange(partial_, {});
  return state::done;
}

secret_exchange::state secret_exchange::fail(std::string why) {
  error_ = std::move(why);
  return state::failed;
}

} // namespace crema
