#include "gateway/resp/receipt_watch.hpp"

#include "gateway/resp/worker.hpp"
#include "gateway/wire/sockets.hpp"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace crema::gateway::resp {

namespace {

constexpr std::chrono::milliseconds look_every{10};

/// The bytes that were written and that the client's host has not acknowledged. A Unix socket delivers at once.
size_t unacknowledged_bytes(const connection& client, int socket) {
  if (client.info().on_unix_socket)
    return 0;
  int size = 0;
  return ::ioctl(socket, SIOCOUTQ, &size) == 0 ? static_cast<size_t>(size) : 0;
}

bool is_disconnected(int socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_state == TCP_CLOSE;
}

} // namespace

receipt_watch::receipt_watch(worker& home, connection& client, int socket)
    : home_(home), client_(client), socket_(socket), timer_(home.clock(), home.loop()) {}

bool receipt_watch::before_write() {
  if (!written_late_ && has_closed_its_side(socket_))
    written_late_ = 0;
  return written_late_.has_value();
}

void receipt_watch::on_written(size_t bytes) {
  if (written_late_)
    *written_late_ += bytes;
  confirm_later();
}

/// Frees the copies of the replies.
void receipt_watch::confirm_later() {
  if (!client_.has_written_pop() || std::exchange(is_timer_set_, true))
    return;
  timer_.start(std::chrono::milliseconds{200}, [this] {
    is_timer_set_ = false;
    client_.confirm_sent(unacknowledged_bytes(client_, socket_));
    confirm_later();
  });
}

bool receipt_watch::linger(std::function<void()> done) {
  timer_.cancel();
  if (has_closed_its_side(socket_))
    client_.confirm_sent(written_late_.value_or(0));
  if (!client_.has_written_pop())
    return false;
  ::shutdown(socket_, SHUT_WR);
  done_ = std::move(done);
  hold_ = client_.env().facts().hold_for_pops();
  look_again();
  return true;
}

void receipt_watch::look_again() {
  timer_.start(look_every, [this] {
    if (!is_over())
      return look_again();
    ::linger at_once{1, 0};
    if (client_.has_written_pop()) // It is pushed back, so the system must not deliver it later.
      ::setsockopt(socket_, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    hold_.reset();
    std::exchange(done_, nullptr)(); // This object may go now.
  });
}

/// Input is read and dropped, so that a client which sends a command for each reply gets no reset before the last one.
bool receipt_watch::is_over() {
  constexpr int reads_max = 16;
  auto& buffer = home_.read_buffer();
  auto reads = 0;
  while (reads != reads_max && ::recv(socket_, buffer.data(), buffer.size(), MSG_DONTWAIT) > 0)
    ++reads;
  auto unreceived =
      std::max<size_t>(unacknowledged_bytes(client_, socket_), 1) - 1; // The end of the output counts as a byte.
  client_.confirm_sent(unreceived);
  auto owes_script = unreceived > 0 && client_.pops().has_script();
  auto is_active = std::exchange(unreceived_, unreceived) != unreceived || (reads > 0 && !owes_script);
  quiet_looks_ = is_active ? 0 : quiet_looks_ + 1;
  if (owes_script)
    return is_disconnected(socket_) || quiet_looks_ * look_every >= unsent_pops::script_patience;
  auto quiet_max = unreceived > 0                 ? std::chrono::milliseconds{2000}
                   : has_closed_its_side(socket_) ? std::chrono::milliseconds{0}
                                                  : std::chrono::milliseconds{300};
  return is_disconnected(socket_) || quiet_looks_ * look_every >= quiet_max ||
         ++looks_ * look_every >= std::chrono::seconds{10};
}

} // namespace crema::gateway::resp
