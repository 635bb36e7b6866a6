#include "apps/client/resp_client.hpp"

#include "apps/client/client_tls.hpp"
#include "apps/client/redis_url.hpp"
#include "apps/client/socket_address.hpp"
#include "base/saved_text.hpp"
#include "base/whole_number.hpp"
#include "config/listen.hpp"
#include "config/resolve.hpp"

#include "base/types.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

namespace crema::cli {

namespace {

constexpr size_t depth_max = 8;
// A page of SCAN may have all keys of a partition.
constexpr size_t elements_max = 100'000'000;
constexpr size_t queued_bytes_max = size_t{256} * 1024;
constexpr size_t line_bytes_max = size_t{64} * 1024;
// All siblings of a key, and a context.
constexpr size_t reply_bytes_max = (siblings_max + 2) * value_bytes_max;

/// True if the socket is connected to an address of this machine other than the loopback.
bool leads_to_own_address(int fd) {
  auto host_by = [fd](auto get_address) {
    sockaddr_storage address{};
    socklen_t size = sizeof address;
    auto* plain = reinterpret_cast<sockaddr*>(&address);
    char host[NI_MAXHOST];
    auto is_known = get_address(fd, plain, &size) == 0 &&
                    ::getnameinfo(plain, size, host, sizeof host, nullptr, 0, NI_NUMERICHOST) == 0;
    return std::string{is_known ? host : ""};
  };
  auto own = host_by(::getsockname);
  return !own.empty() && own == host_by(::getpeername) && !config::is_local_only(own);
}

bool bind_to_loopback(int fd, int family) {
  const sockaddr_in v4{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  const sockaddr_in6 v6{AF_INET6, 0, 0, in6addr_loopback, 0};
  return family == AF_INET ? ::bind(fd, reinterpret_cast<const sockaddr*>(&v4), sizeof v4) == 0
                           : ::bind(fd, reinterpret_cast<const sockaddr*>(&v6), sizeof v6) == 0;
}

} // namespace

std::string without_code(const std::string& refusal) {
  return refusal.starts_with("ERR ") ? refusal.substr(4) : refusal;
}

void append_command(std::string& bytes, const std::vector<std::string>& words) {
  bytes += "*" + std::to_string(words.size()) + "\r\n";
  for (const auto& word : words) {
    bytes += "$" + std::to_string(word.size()) + "\r\n";
    bytes += word;
    bytes += "\r\n";
  }
}

bool resp_client::fail(std::string why) {
  error_ = std::move(why);
  socket_ = {};
  return false;
}

/// Of what the other side sends: mostly it is another port of the node, or another program.
bool resp_client::not_a_node(const char* why) {
  return fail(to_string(where_) + " does not answer like a node: " + why +
              " (allowed: the address where a node takes clients, its resp_port)");
}

bool resp_client::wait_for(int fd, short events) {
  for (;;) {
    auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline_ - clock::now()).count();
    pollfd waiting{fd, events, 0};
    auto ready = ::poll(&waiting, 1, static_cast<int>(std::max<int64_t>(left, 0)));
    if (ready > 0)
      return true;
    if (ready == 0) {
      errno = ETIMEDOUT;
      return false;
    }
    if (errno != EINTR)
      return false;
  }
}

/// A node speaks no TLS on its Unix socket.
bool resp_client::connect(const address& where) {
  auto route = route_to(where);
  where_ = where;
  if (!is_socket(route))
    return open(where) && log_in();
  sockaddr_un path{AF_UNIX, {}};
  route.host.copy(path.sun_path, sizeof path.sun_path - 1);
  socket_ = storage::descriptor{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (!socket_.valid() || ::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&path), sizeof path) != 0)
    return fail("cannot connect to " + route.host + ": " + std::strerror(errno));
  return log_in();
}

/// A node in protected mode that listens on all addresses trusts only the loopback. So a tool on its machine, which
/// often knows only the advertised address, calls that address again from the loopback.
bool resp_client::open(const address& where) {
  if (!dial(where))
    return false;
  auto is_local = leads_to_own_address(socket_.get());
  if (!uses_tls() || begin_tls()) {
    auto reply = is_local ? call({"PING"}) : resp_reply{};
    if (reply && !reply->text.starts_with("DENIED"))
      return true;
    if (reply)
      fail(reply->text);
  }
  auto why = error_;
  tls_.reset();
  return (is_local && dial(where, true) && (!uses_tls() || begin_tls())) || fail(std::move(why));
}

bool resp_client::connect_to_other(const address& where, SSL_CTX* context) {
  is_other_ = true;
  return dial(where) && (context == nullptr || begin_tls(context));
}

bool resp_client::dial(const address& where, bool from_loopback) {
  deadline_ = clock::now() + timeout_;
  where_ = where;
  auto found = config::resolve(where.host, std::to_string(where.port), AI_NUMERICSERV, timeout_);
  if (found.error != 0)
    return fail("cannot connect to " + to_string(where) +
                ": the name cannot be looked up: " + ::gai_strerror(found.error));
  int failure = 0;
  for (const auto* a = found.list.get(); a != nullptr; a = a->ai_next) {
    storage::descriptor attempt{::socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
    int fd = attempt.get();
    int result = attempt.valid() && (!from_loopback || bind_to_loopback(fd, a->ai_family)) &&
                         ::connect(fd, a->ai_addr, a->ai_addrlen) == 0
                     ? 0
                     : errno;
    if (result == EINPROGRESS) {
      socklen_t size = sizeof result;
      if (!wait_for(fd, POLLOUT) || ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &result, &size) != 0)
        result = errno;
    }
    if (result == 0) {
      int on = 1;
      ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      socket_ = std::move(attempt);
      return true;
    }
    failure = result;
  }
  return fail("cannot connect to " + to_string(where) + ": " + std::strerror(failure));
}

/// Uses the login of the URL, or else that of the environment, which a list of processes does not show.
bool resp_client::log_in() {
  auto url = url_of_cluster().value_or(redis_url{});
  auto or_variable = [](const std::string& given, const char* name) {
    const auto* value = std::getenv(name);
    return given.empty() && value != nullptr ? std::string{value} : given;
  };
  auto password = or_variable(url.password.value_or(""), "CREMA_PASSWORD");
  if (password.empty() && url.user.empty())
    return true;
  auto user = or_variable(url.user, "CREMA_USER");
  auto reply = authenticate(user.empty() ? "default" : std::string{without_blanks(user)}, password);
  if (!reply || !reply->is_error())
    return reply.has_value();
  if (!reply->text.starts_with("WRONGPASS")) // The node refuses the connection, whatever the password.
    return fail(to_string(where_) + ": " + without_code(reply->text));
  return fail(to_string(where_) + " does not take the password in " +
              (url.password == password ? "the URL" : "CREMA_PASSWORD") +
              (user.empty() ? "" : " for the user " + user) + ": " + reply->text);
}

std::optional<resp_reply> resp_client::authenticate(const std::string& user, const std::string& password) {
  std::optional<resp_reply> reply;
  for (const auto& form : passwords_to_try(password)) {
    reply = user.empty() ? call({"AUTH", form}) : call({"AUTH", user, form});
    if (!reply || !reply->text.starts_with("WRONGPASS"))
      break;
  }
  return reply;
}

bool resp_client::wait_for(tls::socket::state state) {
  return wait_for(socket_.get(), state == tls::socket::state::wants_write ? POLLOUT : POLLIN);
}

bool resp_client::begin_tls(SSL_CTX* of_other) {
  std::string why;
  auto ssl = of_other != nullptr ? connection_in(*of_other, where_.host) : connection_by_tls(where_.host, why);
  if (!ssl)
    return fail(why);
  tls_ = std::make_unique<tls::socket>(std::move(ssl), socket_.get(), tls::socket::side::dialled);
  for (;;) {
    auto state = tls_->handshake();
    if (state == tls::socket::state::done)
      return true;
    auto has_ended = state == tls::socket::state::closed || state == tls::socket::state::failed;
    if (!has_ended && wait_for(state))
      continue;
    why = has_ended ? tls_->error() : std::strerror(errno);
    if (tls_->is_answered() || why.contains("alert"))
      return fail("no TLS with " + to_string(where_) + ": " +
                  with_tls_cure(why.empty() ? "the connection was closed" : why, is_other_));
    // A port without TLS answers in plain text, closes the connection, or waits for the end of a line.
    return fail(
        "no TLS with " + to_string(where_) +
        (has_ended ? ": the port does not speak TLS"
                   : ": no answer in time, so the server hangs or does not speak TLS") +
        (is_other_
             ? " (without TLS, use redis://)"
             : " (without TLS, leave out --cacert, CREMA_CACERT and rediss://; tls.clients of the node turns it on)"));
  }
}

bool resp_client::send_all(std::string_view bytes) {
  while (tls_ && !bytes.empty()) {
    size_t sent = 0;
    auto state = tls_->write(bytes.data(), bytes.size(), sent);
    bytes.remove_prefix(sent);
    if (state == tls::socket::state::closed || state == tls::socket::state::failed) {
      tls_->peek(); // TLS 1.3 refuses a client certificate after the handshake, with an alert that is still unread.
      return fail("cannot send to " + to_string(where_) + ": " + with_tls_cure(tls_->error(), is_other_));
    }
    if (state != tls::socket::state::done && !wait_for(state))
      return fail("cannot send to " + to_string(where_) + ": " + std::strerror(errno));
  }
  while (!bytes.empty()) {
    auto sent = ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent > 0)
      bytes.remove_prefix(static_cast<size_t>(sent));
    else if (errno == EAGAIN ? !wait_for(socket_.get(), POLLOUT) : errno != EINTR)
      return fail("cannot send to " + to_string(where_) + ": " + std::strerror(errno));
  }
  return true;
}

/// As recv().
ssize_t resp_client::receive(char* to, size_t max) {
  if (!tls_)
    return ::recv(socket_.get(), to, max, 0);
  size_t size = 0;
  auto state = tls_->read(to, max, size);
  if (size > 0 || state == tls::socket::state::closed)
    return static_cast<ssize_t>(size);
  errno = state == tls::socket::state::failed ? EPROTO : EAGAIN;
  return -1;
}

bool resp_client::fill(bool may_time_out) {
  // While there are replies to take, commands gather.
  if (!queued_.empty() && !send_queued())
    return false;
  if (read_ == buffer_.size()) {
    buffer_.clear();
    read_ = 0;
  }
  char chunk[64 * 1024];
  for (;;) {
    auto got = receive(chunk, sizeof chunk);
    if (got > 0) {
      buffer_.append(chunk, static_cast<size_t>(got));
      return true;
    }
    if (got == 0)
      return fail(to_string(where_) + " has closed the connection");
    if (may_time_out && errno == EAGAIN) {
      if (!wait_for(socket_.get(), POLLIN))
        return true;
    } else if (errno == EAGAIN ? !wait_for(socket_.get(), POLLIN) : errno != EINTR)
      return fail(errno == ETIMEDOUT
                      ? to_string(where_) + " has not answered within " + std::to_string(timeout_.count()) + " ms"
                      : "cannot receive from " + to_string(where_) + ": " +
                            (errno == EPROTO && tls_ ? with_tls_cure(tls_->error(), is_other_) : std::strerror(errno)));
  }
}

bool resp_client::read_line(std::string& line) {
  for (size_t from = 0;;) {
    auto end = buffer_.find("\r\n", read_ + from);
    if (end != std::string::npos) {
      line.assign(buffer_, read_, end - read_);
      read_ = end + 2;
      return true;
    }
    auto size = buffer_.size() - read_;
    if (size > line_bytes_max)
      return not_a_node("a line is too long");
    from = size > 0 ? size - 1 : 0; // The last byte may be the first half of the line's end.
    if (!fill())
      return false;
  }
}

bool resp_client::read_bytes(size_t size, std::string& bytes) {
  while (bytes.size() < size) {
    if (read_ == buffer_.size() && !fill())
      return false;
    auto part = std::min(size - bytes.size(), buffer_.size() - read_);
    bytes.append(buffer_, read_, part);
    read_ += part;
  }
  return true;
}

bool resp_client::read_reply(resp_reply& reply, size_t depth) {
  using kind = resp_reply::kind;
  std::string line;
  if (!read_line(line))
    return false;
  if (line.empty() || depth > depth_max)
    return not_a_node("an empty line, or a reply nested too deeply");
  reply.text = line.substr(1);
  switch (line[0]) {
  case '+':
    reply.what = kind::text;
    return true;
  case '-':
    if (reply.text.starts_with("NOAUTH"))
      reply.text += " (allowed: with the password in CREMA_PASSWORD, and the user in CREMA_USER if it is not default)";
    if (!is_other_ && reply.text.starts_with("ERR this node takes clients by TLS only")) // Its cure is for redis-cli.
      reply.text =
          "ERR the node takes clients by TLS only: pass its certificate authority with --cacert or CREMA_CACERT";
    reply.what = kind::error;
    return true;
  case ':':
    reply.what = kind::integer;
    if (auto number = protocol::parse_whole<int64_t>(reply.text)) {
      reply.integer = *number;
      return true;
    }
    return not_a_node("a bad integer");
  case '$':
  case '*':
    break;
  default:
    return not_a_node("it does not speak the protocol of Redis");
  }
  auto size = protocol::parse_whole<int64_t>(reply.text);
  if (!size || *size < -1)
    return not_a_node("a bad length");
  reply.text.clear();
  if (size == -1)
    return true;
  auto length = static_cast<size_t>(*size);
  if (line[0] == '$') {
    reply.what = kind::bulk;
    if (length > reply_bytes_max - reply_bytes_)
      return fail("the reply of " + to_string(where_) + " is too long");
    reply_bytes_ += length;
    std::string end;
    return read_bytes(length, reply.text) && read_bytes(2, end) &&
           (end == "\r\n" || not_a_node("a string lacks its final CRLF"));
  }
  reply.what = kind::array;
  if (length > elements_max)
    return fail("the reply of " + to_string(where_) + " has too many elements");
  for (size_t i = 0; i < length; ++i)
    if (!read_reply(reply.elements.emplace_back(), depth + 1))
      return false;
  return true;
}

bool resp_client::send_queued() {
  auto sent = send_all(queued_);
  queued_.clear();
  return sent;
}

bool resp_client::queue(const std::vector<std::string>& words) {
  if (!socket_.valid())
    return false;
  append_command(queued_, words);
  if (queued_.size() < queued_bytes_max)
    return true;
  deadline_ = clock::now() + timeout_;
  return send_queued();
}

bool resp_client::flush() {
  deadline_ = clock::now() + timeout_;
  return socket_.valid() && send_queued();
}

std::optional<std::string_view> resp_client::receive_bytes(std::chrono::milliseconds wait) {
  deadline_ = clock::now() + wait;
  if (!socket_.valid() || (read_ == buffer_.size() && !fill(true)))
    return std::nullopt;
  return std::string_view{buffer_}.substr(std::exchange(read_, buffer_.size()));
}

std::optional<resp_reply> resp_client::receive() {
  if (!socket_.valid())
    return std::nullopt;
  deadline_ = clock::now() + timeout_;
  reply_bytes_ = 0;
  resp_reply reply;
  return read_reply(reply, 0) ? std::optional{std::move(reply)} : std::nullopt;
}

std::optional<resp_reply> resp_client::call(const std::vector<std::string>& words) {
  return queue(words) ? receive() : std::nullopt;
}

} // namespace crema::cli
