#include "gateway/wire/sockets.hpp"

#include "config/address.hpp"

#include <boost/asio/buffer.hpp>

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>

namespace crema::gateway {

using boost::asio::ip::tcp;
using error = boost::system::error_code;

namespace {

// What a client has sent and the node has not read yet. The system would let it grow to 32 MiB: some hundred clients
// that send without waiting for answers would take the memory that the links between nodes need.
constexpr int unread_max = 1 << 20;

} // namespace

std::optional<std::string> listen(tcp::acceptor& acceptor, const std::string& host, uint16_t port) {
  auto where = config::to_string(config::address{host, port});
  error e;
  tcp::endpoint at;
  auto address = boost::asio::ip::make_address(host, e);
  if (e) {
    tcp::resolver resolver(acceptor.get_executor());
    auto found = resolver.resolve(host, std::to_string(port), tcp::resolver::passive, e);
    if (e || found.empty())
      return "cannot listen on " + where + ": " + (e ? e.message() : "no such host");
    at = found.begin()->endpoint();
  } else {
    at = tcp::endpoint(address, port);
  }
  acceptor.open(at.protocol(), e);
  if (!e) // A node that starts its program again must find the port free.
    ::fcntl(acceptor.native_handle(), F_SETFD, FD_CLOEXEC);
  if (!e)
    acceptor.set_option(tcp::acceptor::reuse_address(true), e);
  if (!e)
    acceptor.set_option(boost::asio::socket_base::receive_buffer_size(unread_max), e); // Of each connection.
  if (!e)
    acceptor.bind(at, e);
  if (!e)
    acceptor.listen(tcp::acceptor::max_listen_connections, e);
  if (!e)
    return {};
  auto why = e.message();
  acceptor.close(e);
  return "cannot listen on " + where + ": " + why;
}

void watch_for_life(int socket) {
  constexpr int idle_seconds = 270, seconds_between_questions = 10, questions = 3;
  // Should one fail, a dead client keeps its place longer, nothing worse.
  auto set = [&](int level, int option, int value) { ::setsockopt(socket, level, option, &value, sizeof value); };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, idle_seconds);
  set(IPPROTO_TCP, TCP_KEEPINTVL, seconds_between_questions);
  set(IPPROTO_TCP, TCP_KEEPCNT, questions);
}

namespace {

error error_of(tls::socket::state state, size_t moved) {
  switch (state) {
  case tls::socket::state::closed:
    return moved > 0 ? error() : boost::asio::error::eof;
  case tls::socket::state::failed:
    return moved > 0 ? error() : boost::asio::error::connection_reset;
  case tls::socket::state::done:
    return {};
  default:
    return moved > 0 ? error() : boost::asio::error::would_block;
  }
}

/// Of recv() and send().
size_t moved(ssize_t result, error& e) {
  e = result < 0 ? error(errno, boost::system::system_category()) : error();
  return result < 0 ? 0 : static_cast<size_t>(result);
}

} // namespace

bool has_closed_its_side(int socket) {
  pollfd x{socket, POLLRDHUP, 0};
  return ::poll(&x, 1, 0) > 0;
}

size_t read_some(int socket, tls::socket* tls, char* to, size_t max, error& e) {
  if (tls == nullptr) {
    auto got = ::recv(socket, to, max, MSG_DONTWAIT);
    auto size = moved(got, e);
    if (got == 0 && max > 0)
      e = boost::asio::error::eof;
    return size;
  }
  size_t size = 0;
  auto state = tls->read(to, max, size);
  e = error_of(state, size);
  return size;
}

size_t write_some(int socket, tls::socket* tls, std::string_view bytes, error& e, bool more) {
  if (tls == nullptr)
    return moved(::send(socket, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL | (more ? MSG_MORE : 0)), e);
  size_t size = 0;
  auto state = tls->write(bytes.data(), bytes.size(), size);
  e = error_of(state, size);
  return size;
}

void send_away(tcp::socket& socket, std::string_view last_words) {
  error ignored;
  socket.non_blocking(true, ignored);
  socket.write_some(boost::asio::buffer(last_words.data(), last_words.size()), ignored);
  socket.shutdown(tcp::socket::shutdown_send, ignored);
  char unread[4096]; // What was sent already; left unread it would turn the reply into a reset.
  socket.read_some(boost::asio::buffer(unread), ignored);
  socket.close(ignored);
}

} // namespace crema::gateway
