#include "actors/link/wide_scribe.hpp"

#include "actors/link/fast_path.hpp"

#include <caf/io/network/native_socket.hpp>
#include <caf/policy/tcp.hpp>

#include <algorithm>
#include <cstring>

namespace crema {

using caf::io::network::rw_state;

namespace {

/// What was moved counts; the end of the connection is met again by the next call.
rw_state state_of(tls::socket::state x, size_t moved) {
  auto over = x == tls::socket::state::closed || x == tls::socket::state::failed;
  return over && moved == 0 ? rw_state::failure : rw_state::success;
}

} // namespace

rw_state send_some(tls::socket* tls, size_t& size, int fd, const void* bytes, size_t size_max) {
  if (tls == nullptr)
    return caf::policy::tcp::write_some(size, fd, bytes, size_max);
  auto state = tls->write(static_cast<const char*>(bytes), size_max, size);
  return state_of(state, size);
}

rw_state receive_some(tls::socket* tls, size_t& size, int fd, void* out, size_t size_max) {
  if (tls == nullptr)
    return caf::policy::tcp::read_some(size, fd, out, size_max);
  auto state = tls->read(static_cast<char*>(out), size_max, size);
  return state_of(state, size);
}

rw_state wide_reads::read_some(size_t& size, native_socket fd, void* out, size_t size_max) {
  size = 0;
  if (begin_ == end_) {
    if (std::exchange(drained_, false))
      return rw_state::success;
    if (size_max >= bytes_max)
      return receive_some(tls_, size, fd, out, size_max);
    bytes_.resize(bytes_max);
    size_t got = 0;
    auto state = receive_some(tls_, got, fd, bytes_.data(), bytes_.size());
    if (state != rw_state::success || got == 0)
      return state;
    begin_ = 0;
    end_ = got;
    drained_ = got < bytes_.size();
  }
  size = std::min(size_max, end_ - begin_);
  std::memcpy(out, bytes_.data() + begin_, size);
  begin_ += size;
  return rw_state::success;
}

rw_state wide_reads::write_some(size_t& size, native_socket fd, const void* bytes, size_t size_max) {
  return send_some(tls_, size, fd, bytes, size_max);
}

wide_scribe::wide_scribe(links_loop& loop, caf::io::network::native_socket fd, std::unique_ptr<tls::socket> tls)
    : scribe(caf::io::network::conn_hdl_from_socket(fd)), tls_(std::move(tls)), loop_(loop),
      stream_(loop, fd, tls_.get()) {}

bool wide_scribe::consume(caf::execution_unit* loop, const void* data, size_t size) {
  if (auto* fast = loop_.fast())
    fast->on_broker_input();
  return scribe::consume(loop, data, size);
}

void wide_scribe::flush() {
  if (!std::exchange(will_send_, true))
    loop_.send_later(*this);
}

void wide_scribe::send() {
  will_send_ = false;
  auto& bytes = wr_buf();
  if (!bytes.empty() && !stream_.writing() && !stream_.ack_writes()) {
    size_t sent = 0;
    if (send_some(tls_.get(), sent, stream_.fd(), bytes.data(), bytes.size()) == rw_state::success)
      bytes.erase(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(sent));
  }
  stream_.flush(this); // CAF waits for the socket, and meets its failure again.
}

void wide_scribe::configure_read(caf::io::receive_policy::config config) {
  stream_.configure_read(config);
  if (std::exchange(launched_, true))
    return;
  if (auto* fast = loop_.fast())
    fast->on_link_opened(*this);
  stream_.start(this);
  if (tls_ != nullptr) // The kernel does not tell of what has come with the end of the handshake.
    stream_.backend().post([self = caf::intrusive_ptr<wide_scribe>(this)] {
      if (!self->detached())
        self->stream_.handle_event(caf::io::network::operation::read);
    });
}

/// CAF drops the wish to join the loop and the wish to leave it if they come in one step of the broker. Then nobody
/// tells the stream that it has left, and it would keep this scribe and its socket for ever.
void wide_scribe::remove_from_loop() {
  if (auto* fast = loop_.fast())
    fast->on_link_closed(*this);
  stream_.passivate();
  if ((stream_.eventbf() & caf::io::network::input_mask) != 0)
    return;
  flush(); // The loop keeps it until the end of the turn.
  stream_.removed_from_loop(caf::io::network::operation::read);
}

void wide_scribe::graceful_shutdown() {
  send();
  stream_.graceful_shutdown();
  detach(&stream_.backend(), false);
}

std::string wide_scribe::addr() const {
  auto x = caf::io::network::remote_addr_of_fd(stream_.fd());
  return x ? *x : "";
}

uint16_t wide_scribe::port() const {
  auto x = caf::io::network::remote_port_of_fd(stream_.fd());
  return x ? *x : 0;
}

} // namespace crema
