#include "gateway/http/secure_stream.hpp"

#include "gateway/wire/sockets.hpp"

#include <boost/asio/post.hpp>

#include <sys/socket.h>

#include <utility>

namespace crema::gateway::http {

using boost::asio::ip::tcp;

secure_stream::secure_stream(tcp::socket socket) : socket_(std::move(socket)), limit_(socket_.get_executor()) {
  error ignored; // Of a connection that is gone: the first read tells.
  socket_.non_blocking(true, ignored);
  socket_.set_option(tcp::no_delay(true), ignored);
  watch_for_life(socket_.native_handle());
}

void secure_stream::expires_after(std::chrono::steady_clock::duration limit) {
  allowed_ = limit;
  ends_ = std::chrono::steady_clock::now() + limit;
}

void secure_stream::tell(on_done then, const error& e, size_t size) {
  boost::asio::post(socket_.get_executor(),
                    [self = shared_from_this(), then = std::move(then), e, size] { then(e, size); });
}

void secure_stream::wait(tcp::socket::wait_type until, std::function<void()> go_on) {
  limit_.expires_at(ends_);
  limit_.async_wait([self = shared_from_this()](const error& cancelled) {
    error ignored;
    if (!cancelled && self->limit_.expiry() <= std::chrono::steady_clock::now()) // Else it is about what was before.
      self->socket_.close(ignored);
  });
  socket_.async_wait(until, [self = shared_from_this(), go_on = std::move(go_on)](const error& /*told by go_on*/) {
    self->limit_.cancel();
    go_on();
  });
}

void secure_stream::begin(std::shared_ptr<tls::credentials> own, on_done then) {
  wait(tcp::socket::wait_read, [this, own = std::move(own), then = std::move(then)]() mutable {
    char first = 0;
    if (!socket_.is_open() || ::recv(socket_.native_handle(), &first, 1, MSG_PEEK | MSG_DONTWAIT) != 1 ||
        first != tls::first_byte)
      return then({}, 0);
    tls_ = std::make_unique<tls::socket>(own->connection(tls::credentials::role::client), socket_.native_handle(),
                                         tls::socket::side::accepted);
    expires_after(handshake_max);
    shake_hands(std::move(then));
  });
}

void secure_stream::shake_hands(on_done then) {
  auto state = socket_.is_open() ? tls_->handshake() : tls::socket::state::closed;
  if (state == tls::socket::state::done)
    return then({}, 0);
  if (state == tls::socket::state::closed || state == tls::socket::state::failed)
    return then(boost::asio::error::connection_aborted, 0);
  wait(state == tls::socket::state::wants_read ? tcp::socket::wait_read : tcp::socket::wait_write,
       [this, then = std::move(then)]() mutable { shake_hands(std::move(then)); });
}

std::string secure_stream::shown_name() const {
  const auto* certificate = tls_ ? tls_->shown() : nullptr;
  return certificate != nullptr ? tls::holder_of(certificate) : "";
}

void secure_stream::read_some(char* to, size_t max, on_done then) {
  error e = boost::asio::error::operation_aborted;
  auto size = socket_.is_open() ? crema::gateway::read_some(socket_.native_handle(), tls_.get(), to, max, e) : 0;
  if (!would_block(e))
    return tell(std::move(then), e, size);
  wait(tcp::socket::wait_read,
       [this, to, max, then = std::move(then)]() mutable { read_some(to, max, std::move(then)); });
}

void secure_stream::write_rest(std::string_view from, size_t written, on_done then) {
  error e = boost::asio::error::operation_aborted;
  auto before = written;
  while (socket_.is_open() && written < from.size()) {
    written += write_some(socket_.native_handle(), tls_.get(), from.substr(written), e);
    if (would_block(e)) {
      if (written > before)
        expires_after(allowed_);
      return wait(tcp::socket::wait_write, [this, from, written, then = std::move(then)]() mutable {
        write_rest(from, written, std::move(then));
      });
    }
    if (e)
      break;
  }
  tell(std::move(then), written == from.size() ? error() : e, written);
}

bool secure_stream::has_client_closed() { return !socket_.is_open() || has_closed_its_side(socket_.native_handle()); }

void secure_stream::say_end() {
  if (!socket_.is_open())
    return;
  if (tls_)
    tls_->say_end();
  error ignored; // The client is gone.
  socket_.shutdown(tcp::socket::shutdown_send, ignored);
}

} // namespace crema::gateway::http
