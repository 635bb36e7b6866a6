#include "gateway/resp/server.hpp"

#include "base/text.hpp"
#include "config/listen.hpp"
#include "config/start_thread.hpp"
#include "config/unix_socket.hpp"
#include "gateway/context/protected_mode.hpp"
#include "gateway/resp/node_requests.hpp"
#include "gateway/wire/sockets.hpp"
#include "protocol/health/node_condition.hpp"

#include <boost/asio/post.hpp>
#include <spdlog/spdlog.h>

#include <cerrno>
#include <cstring>
#include <future>

#include <unistd.h>

namespace crema::gateway::resp {

using boost::asio::ip::tcp;
using error = boost::system::error_code;

namespace {

// When the process or the system is out of file descriptors, a new attempt at once would fail as well.
constexpr std::chrono::milliseconds accept_pause{100};

std::string text_of(const tcp::endpoint& e) {
  auto address = e.address();
  if (address.is_v6() && address.to_v6().is_v4_mapped()) // An IPv4 client of a socket that listens on "::".
    address = boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6());
  return address_text(address.to_string(), e.port());
}

/// A function that calls `then` when it has been called so many times, on any threads.
std::function<void()> after_calls(size_t count, std::function<void()> then) {
  return [left = std::make_shared<std::atomic<size_t>>(count), then = std::move(then)] {
    if (--*left == 0)
      then();
  };
}

} // namespace

server::server(environment& env, client_backend& backend)
    : env_(env), return_watch_(env, backend, doors_loop_, [this] { ready(); }) {
  for (size_t i = 0; i < env.stats.threads(); ++i)
    workers_.push_back(std::make_unique<worker>(env, backend, i, doors_loop_));
  env_.hooks.close_clients = [this](const std::vector<uint64_t>& ids) {
    for (auto& w : workers_)
      w->close_clients(ids);
  };
  env_.hooks.unblock_client = [this](uint64_t id, const commands::reply& last) {
    for (auto& w : workers_)
      w->unblock_client(id, last);
  };
  env_.hooks.follow_pause = [this](uint64_t spared, const std::function<void()>& then) {
    auto count_down = after_calls(workers_.size(), then);
    for (auto& w : workers_)
      w->follow_pause(spared, count_down);
  };
  env_.hooks.follow_users = [this] {
    for (auto& w : workers_)
      w->post([&own = *w] { own.follow_users(); });
  };
  env_.hooks.follow_idle_timeout = [this] {
    for (auto& w : workers_)
      w->post([&own = *w] { own.close_idle_clients(); });
  };
  env_.hooks.tell_listeners = [this](const std::shared_ptr<const published>& x) {
    for (auto& w : workers_)
      w->tell_listeners(x);
  };
  env_.hooks.tell_trackers = [this](const std::shared_ptr<const tracking_news>& x) {
    for (auto& w : workers_)
      w->tracking().deliver(x);
  };
  env_.hooks.info_for_script = [&env](const argument_views& args) { return info_for_script(env, args); };
  env_.peers.connect(backend);
  env_.hooks.tell_monitors = [this](const std::shared_ptr<const std::string>& line) {
    for (auto& w : workers_)
      w->tell_monitors(line);
  };
}

server::~server() { stop(); }

std::optional<std::string> server::open_doors(uint16_t& port, bool is_sentinel) {
  auto before = doors_.size();
  for (const auto& address : config::listening_addresses(env_.opts().resp.host)) {
    auto& opened = *doors_.emplace_back(std::make_unique<door>(doors_loop_));
    opened.is_sentinel = is_sentinel;
    if (auto failure = listen(opened.acceptor, address, port)) {
      doors_.resize(before);
      return failure;
    }
    port = opened.acceptor.local_endpoint().port();
  }
  return {};
}

std::optional<std::string> server::open_sentinel_port() {
  auto [port, advertised, is_optional] = env_.opts().sentinel_port;
  if (port == 0)
    return {};
  auto failure = open_doors(port, true);
  if (failure && !is_optional)
    return "the Sentinel port: " + *failure;
  if (failure) {
    env_.opts().log->warn("this node has no Sentinel port: {}. Choose another --sentinel-port, or 0", *failure);
    return {};
  }
  env_.opts().log->info("the Sentinel port is {}", port);
  env_.peers.share_sentinel_port(advertised);
  return {};
}

std::optional<std::string> server::open_unix_socket() {
  const auto& path = env_.opts().unix_socket;
  if (path.empty())
    return {};
  auto socket = config::listen_at_path(path, env_.opts().unix_socket_permissions);
  if (!socket)
    return socket.error().text;
  auto& opened = *doors_.emplace_back(std::make_unique<door>(doors_loop_));
  opened.is_unix = true;
  error e;
  opened.acceptor.assign(tcp::v4(), *socket, e);
  if (e) {
    ::close(*socket);
    return path + ": " + e.message();
  }
  env_.opts().log->info("the Unix socket is {}", path);
  return {};
}

std::optional<std::string> server::start() {
  port_ = env_.opts().resp.port;
  if (auto failure = env_.opts().serves_tcp ? open_doors(port_, false) : std::nullopt)
    return failure;
  if (auto port = env_.opts().tls_port; port != 0)
    if (auto failure = open_doors(port, false))
      return failure;
  if (auto failure = open_sentinel_port())
    return failure;
  if (auto failure = open_unix_socket())
    return failure;
  running_ = true;
  watch_workers();
  for (auto& opened : doors_)
    accept(*opened);
  for (auto& w : workers_)
    w->start();
  env_.hooks.follow_idle_timeout();
  return_watch_.start();
  thread_ = config::start_thread("crema-accept", [this] { doors_loop_.run(); });
  return {};
}

void server::stop() {
  if (!running_)
    return;
  running_ = false;
  if (const auto& path = env_.opts().unix_socket; !path.empty() && ::unlink(path.c_str()) != 0 && errno != ENOENT)
    env_.opts().log->warn("cannot remove {}: {}", path, std::strerror(errno));
  std::promise<void> closed;
  boost::asio::post(doors_loop_, [this, &closed] {
    error ignored;
    for (auto& opened : doors_) {
      opened->acceptor.close(ignored);
      opened->retry.cancel();
    }
    watch_timer_.cancel();
    return_watch_.stop();
    closed.set_value();
  });
  closed.get_future().wait();
  for (auto& w : workers_)
    w->stop(env_.opts().stop_grace);
  for (auto& w : workers_)
    w->join();
  doors_loop_.stop();
  thread_.join();
}

void server::drained() {
  for (auto& w : workers_)
    w->drained();
}

void server::ready() {
  for (auto& w : workers_)
    w->ready();
}

void server::await_revoked_writes(const std::function<void()>& then) {
  if (!running_)
    return then();
  auto count_down = after_calls(workers_.size(), then);
  for (auto& w : workers_)
    w->await_revoked_writes(count_down);
}

void server::returned() {
  if (!running_)
    return;
  env_.users_trusted_until_us = 0; // At once, because the caller may release waiting commands next.
  boost::asio::post(doors_loop_, [this] { return_watch_.doubt(); });
}

/// A disk that blocks writes blocks the workers too. While the node steps aside, their connections are ended from here.
void server::watch_workers() {
  constexpr std::chrono::seconds patience{1};
  auto steps_aside = env_.condition()->fault.steps_aside;
  responsive_.clear();
  for (auto& w : workers_) {
    if (!steps_aside || w->probe())
      responsive_.push_back(w.get());
    else
      w->sockets().end_output();
  }
  watch_timer_.expires_after(patience);
  watch_timer_.async_wait([this](const error& e) {
    if (!e && doors_.front()->acceptor.is_open())
      watch_workers();
  });
}

void server::accept(door& at) {
  auto then = [this, &at](const error& e, tcp::socket socket) { accepted(at, e, std::move(socket)); };
  at.is_unix ? at.acceptor.async_accept(then) : at.acceptor.async_accept(at.peer, then);
}

client_info server::describe_client(const door& at, const tcp::socket& socket) const {
  client_info info;
  info.on_sentinel_port = at.is_sentinel;
  info.on_unix_socket = at.is_unix;
  if (at.is_unix) {
    info.address = info.local_address = env_.opts().unix_socket + ":0";
    return info;
  }
  info.address = text_of(at.peer);
  error e;
  auto local = socket.local_endpoint(e);
  info.local_address = e ? std::string() : text_of(local);
  info.needs_tls = local.port() == env_.opts().tls_port && env_.opts().tls_port != 0;
  return info;
}

void server::accepted(door& at, const error& e, tcp::socket socket) {
  if (!at.acceptor.is_open())
    return;
  if (e) {
    if (e == boost::asio::error::connection_aborted || e == boost::asio::error::interrupted)
      return accept(at);
    if (!out_of_descriptors_)
      env_.opts().log->warn("cannot accept clients: {}; trying again every {} ms", e.message(), accept_pause.count());
    out_of_descriptors_ = true;
    return accept_later(at);
  }
  out_of_descriptors_ = false;
  env_.counters.accepted.fetch_add(1, std::memory_order_relaxed);
  if (auto why = at.is_unix ? "" : refusal_of(env_, socket, env_.opts().resp); !why.empty()) {
    env_.counters.rejected.fetch_add(1, std::memory_order_relaxed);
    send_away(socket, "-DENIED " + why + "\r\n");
  } else if (responsive_.empty()) {
    env_.counters.rejected.fetch_add(1, std::memory_order_relaxed);
    // A client for Redis Cluster reads the slots again after a failed connection, but not after DRAINED.
    auto may_read_slots = env_.cluster_clients.has_host_of(describe_client(at, socket));
    send_away(socket, may_read_slots ? "" : "-" + env_.drained_text() + "\r\n");
  } else {
    auto info = describe_client(at, socket);
    info.beyond = !env_.take_place();
    auto* chosen = responsive_[info.beyond ? 0 : next_++ % responsive_.size()];
    chosen->adopt_later(std::move(socket), std::move(info));
  }
  accept(at);
}

void server::accept_later(door& at) {
  at.retry.expires_after(accept_pause);
  at.retry.async_wait([this, &at](const error& e) {
    if (!e)
      accept(at);
  });
}

} // namespace crema::gateway::resp
