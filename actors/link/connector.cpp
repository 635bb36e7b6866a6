#include "actors/link/connector.hpp"

#include "actors/errors.hpp"
#include "actors/link/peer_socket.hpp"
#include "actors/link/secret_exchange.hpp"
#include "config/resolve.hpp"

#include <caf/io/all.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/io/middleman_actor_impl.hpp>
#include <caf/io/network/default_multiplexer.hpp>

#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace crema {

namespace {

/// Of a peer that confirms nothing any more. Heartbeats are always under way, so this finds out every cut.
constexpr unsigned tcp_user_timeout_ms = 5000;

/// Waits until the socket is connected (POLLOUT), or something has come (POLLIN). @returns 0 or an errno.
int wait_for(short what, int fd, std::chrono::milliseconds limit, const std::atomic<bool>& stopping) {
  constexpr std::chrono::milliseconds slice{50};
  auto deadline = std::chrono::steady_clock::now() + limit;
  pollfd waiting{fd, what, 0};
  while (!stopping && std::chrono::steady_clock::now() < deadline) {
    auto ready = ::poll(&waiting, 1, static_cast<int>(slice.count()));
    if (ready == 0 || (ready < 0 && errno == EINTR))
      continue;
    int error = 0;
    socklen_t size = sizeof error;
    return ready < 0 || ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0 ? errno : error;
  }
  return ETIMEDOUT;
}

bool has_unread_byte(int fd) {
  char first = 0;
  return ::recv(fd, &first, 1, MSG_PEEK | MSG_DONTWAIT) == 1;
}

class dialling {
public:
  dialling(std::chrono::milliseconds limit, const std::atomic<bool>& stopping, const link_trust& trust,
           pending_peers& told)
      : limit_(limit), stopping_(stopping), trust_(trust), told_(told) {}

  /// A non-blocking connect with a deadline, to the first address where somebody speaks. CAF's broker gets the socket
  /// when the first bytes are there, and not before, for two reasons:
  ///  - Every 500 ms it ends the connections over which nothing has come yet. Over a long way hardly any would be made.
  ///  - When two nodes dial each other, each closes its own connection if it has heard of the other one first. So both
  ///    could be closed. They cannot if a node says who it is only when the other one's greeting has already arrived.
  /// @returns the connection, or the last error in its place.
  caf::expected<open_connection> connect(const std::string& host, uint16_t port) {
    auto found = config::resolve(host, std::to_string(port), AI_NUMERICSERV, limit_, [&] { return stopping_.load(); });
    why_ = caf::make_error(caf::sec::cannot_connect_to_node, host, port);
    const auto& own = trust_.own;
    for (auto* a = found.list.get(); a != nullptr; a = a->ai_next) {
      answered_ = true;
      for (auto [how, allowed] : {std::pair{proof::tls, own.tls != nullptr},
                                  {proof::secret, own.secret && !own.requires_tls()},
                                  {proof::none, !own.requires_proof()}})
        if (auto made = allowed && answered_ ? connect_to(*a, how) : std::nullopt)
          return std::move(*made);
    }
    return why_;
  }

private:
  enum class proof : uint8_t { tls, secret, none };

  std::optional<open_connection> open_socket(const addrinfo& a) const {
    open_connection x{::socket(a.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    if (x.fd < 0)
      return std::nullopt;
    int error = ::connect(x.fd, a.ai_addr, a.ai_addrlen) == 0 ? 0 : errno;
    if (error == EINPROGRESS)
      error = wait_for(POLLOUT, x.fd, limit_, stopping_);
    return error == 0 ? std::optional{std::move(x)} : std::nullopt;
  }

  std::optional<open_connection> reach(const addrinfo& a) {
    auto x = open_socket(a);
    answered_ = x.has_value();
    return x;
  }

  std::optional<open_connection> connect_with_secret(const addrinfo& a) {
    for (auto key : trust_.own.secret->offered()) {
      auto x = reach(a);
      if (!x || prove_secret(*x, key))
        return x;
      if (why_ != proof_refused)
        return std::nullopt;
    }
    if (!trust_.own.requires_proof())
      told_.warn_once("the link to " + trust_.peer +
                      " goes without the secret, which peers.secret allows: " + text_of(why_));
    return std::nullopt;
  }

  std::optional<open_connection> connect_to(const addrinfo& a, proof how) {
    auto x = how == proof::secret ? connect_with_secret(a) : reach(a);
    if (!x)
      return std::nullopt;
    if (how == proof::tls) {
      if (begin_tls(*x))
        return x;
      if (trust_.own.requires_tls() && answered_ && why_ != proof_refused && answers(a, secret_opening()))
        why_ = caf::make_error(proof_refused, "TLS: it does not speak TLS, which this node requires");
      return std::nullopt;
    }
    if (wait_for(POLLIN, x->fd, limit_, stopping_) != 0)
      why_ = caf::sec::connection_timeout;
    else if (how == proof::none && !trust_.peer.empty() && !has_unread_byte(x->fd))
      why_ = cause_of_silent_close(a);
    else
      return x;
    return std::nullopt;
  }

  /// A member that wants another proof closes without a word, and so does a TCP proxy in front of a dead member. Only
  /// the member answers the start of a handshake: with its challenge, its greeting, or a TLS alert.
  bool answers(const addrinfo& a, const std::string& opening) const {
    auto x = open_socket(a);
    return x && ::send(x->fd, opening.data(), opening.size(), MSG_NOSIGNAL) > 0 &&
           wait_for(POLLIN, x->fd, limit_, stopping_) != ETIMEDOUT && has_unread_byte(x->fd);
  }

  static std::string secret_opening() {
    return std::string{secret_exchange::prefix} + config::random_bytes(config::peer_secret::proof_bytes);
  }

  caf::error cause_of_silent_close(const addrinfo& a) const {
    const std::string empty_client_hello{tls::first_byte, 3, 1, 0, 4, 1, 0, 0, 0};
    if (answers(a, secret_opening()))
      return caf::make_error(proof_refused, "it requires a cluster secret that this node lacks");
    if (answers(a, empty_client_hello))
      return caf::make_error(proof_refused, "it requires TLS");
    return caf::make_error(caf::sec::runtime_error,
                           "the connection closes without an answer, as at a proxy whose node is down");
  }

  bool prove_secret(const open_connection& x, size_t key) {
    auto exchange = secret_exchange::dial(trust_.own.secret, x.fd, key);
    auto state = exchange.step();
    for (; state == secret_exchange::state::wants_read; state = exchange.step())
      if (wait_for(POLLIN, x.fd, limit_, stopping_) == ETIMEDOUT) {
        answered_ = false;
        why_ = caf::sec::connection_timeout;
        return false;
      }
    if (state == secret_exchange::state::done)
      return true;
    why_ = caf::make_error(exchange.is_answered() ? proof_refused : caf::sec::runtime_error, exchange.error());
    return false;
  }

  bool begin_tls(open_connection& x) {
    x.tls = std::make_unique<tls::socket>(trust_.own.tls->connection(tls::credentials::role::peer), x.fd,
                                          tls::socket::side::dialled);
    if (!finish(x, &tls::socket::handshake))
      return false;
    if (auto why = tls::objection_to(x.tls->shown(), trust_.peer); !why.empty())
      return refuse(x, why);
    return finish(x, &tls::socket::peek); // Only now it is known whether the peer accepts the certificate of this node.
  }

  bool finish(open_connection& x, tls::socket::state (tls::socket::*step)()) {
    auto end = std::chrono::steady_clock::now() + limit_;
    for (;;) {
      auto state = (*x.tls.*step)();
      if (state == tls::socket::state::done)
        return true;
      if (state == tls::socket::state::closed || state == tls::socket::state::failed)
        return refuse(x, x.tls->is_answered() ? x.tls->error() : "it does not speak TLS");
      auto left = std::chrono::ceil<std::chrono::milliseconds>(end - std::chrono::steady_clock::now());
      if (wait_for(state == tls::socket::state::wants_read ? POLLIN : POLLOUT, x.fd, left, stopping_) == ETIMEDOUT) {
        answered_ = false; // Without TLS it would say nothing either.
        why_ = caf::sec::connection_timeout;
        return false;
      }
    }
  }

  /// A node that does not know TLS yet is no news on the way there; a bad certificate is.
  bool refuse(const open_connection& x, const std::string& why) {
    why_ = caf::make_error(x.tls->is_answered() ? proof_refused : caf::sec::runtime_error, "TLS: " + why);
    if (!trust_.own.requires_tls() && x.tls->is_answered())
      told_.warn_once("the link to " + trust_.peer + " goes without TLS, which tls.peers allows: " + why);
    return false;
  }

  const std::chrono::milliseconds limit_;
  const std::atomic<bool>& stopping_;
  const link_trust& trust_;
  pending_peers& told_;
  bool answered_ = false; ///< Somebody listens at the last address.
  caf::error why_;
};

void limit_unsent(int fd) {
  unsigned timeout = tcp_user_timeout_ms;
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout, sizeof timeout);
  // After a short cut a link goes on within a second. Linux knows this option since 6.15; before, it can take two.
  constexpr int tcp_rto_max_ms = 44;
  int resent_after_ms = 1000;
  ::setsockopt(fd, IPPROTO_TCP, tcp_rto_max_ms, &resent_after_ms, sizeof resent_after_ms);
}

class bounded_connector final : public caf::io::middleman_actor_impl {
public:
  bounded_connector(caf::actor_config& cfg, caf::actor basp, std::chrono::milliseconds limit,
                    std::shared_ptr<const std::atomic<bool>> stopping, std::shared_ptr<pending_peers> pending,
                    link_trust trust)
      : caf::io::middleman_actor_impl(cfg, std::move(basp)), limit_(limit), stopping_(std::move(stopping)),
        pending_peers_(std::move(pending)), trust_(std::move(trust)) {}
  const char* name() const override { return "connector"; }

protected:
  caf::expected<caf::io::scribe_ptr> connect(const std::string& host, uint16_t port) override {
    auto made = connect_to_peer(host, port, limit_, *stopping_, *pending_peers_, trust_);
    if (!made)
      return std::move(made.error());
    return make_peer_socket(system(), std::exchange(made->fd, -1), protocol::basp_gate::side::dialled, pending_peers_,
                            std::move(made->tls));
  }
  caf::expected<caf::io::doorman_ptr> open(uint16_t port, const char* address, bool reuse) override {
    auto fd = caf::io::network::new_tcp_acceptor_impl(port, address, reuse);
    if (!fd)
      return std::move(fd.error());
    limit_unsent(*fd); // Accepted connections inherit it.
    return make_peer_doorman(system(), *fd, pending_peers_, trust_.door);
  }

private:
  std::chrono::milliseconds limit_;
  std::shared_ptr<const std::atomic<bool>> stopping_;
  std::shared_ptr<pending_peers> pending_peers_;
  const link_trust trust_;
};

} // namespace

caf::expected<open_connection> connect_to_peer(const std::string& host, uint16_t port, std::chrono::milliseconds limit,
                                               const std::atomic<bool>& stopping, pending_peers& told,
                                               const link_trust& trust) {
  auto made = dialling{limit, stopping, trust, told}.connect(host, port);
  if (made)
    limit_unsent(made->fd);
  return made;
}

caf::actor spawn_connector(caf::actor_system& system, std::chrono::milliseconds limit,
                           std::shared_ptr<const std::atomic<bool>> stopping, std::shared_ptr<pending_peers> pending,
                           link_trust trust) {
  auto basp = system.middleman().named_broker<caf::io::basp_broker>(caf::atom("BASP"));
  return caf::actor_cast<caf::actor>(system.spawn<bounded_connector, caf::detached + caf::hidden>(
      basp, limit, std::move(stopping), std::move(pending), std::move(trust)));
}

} // namespace crema
