#include "actors/link/peer_acceptor.hpp"

#include "config/start_thread.hpp"

#include <caf/io/network/native_socket.hpp>

#include <algorithm>
#include <stdexcept>
#include <vector>

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace crema {

namespace {

std::string source_of_socket(int socket) {
  auto host = caf::io::network::remote_addr_of_fd(socket);
  return host ? *host : "";
}

} // namespace

peer_acceptor::peer_acceptor(peer_credentials own, std::shared_ptr<pending_peers> pending,
                             std::chrono::milliseconds limit)
    : own_(std::move(own)), pending_(std::move(pending)), limit_(limit) {
  if (::pipe2(wake_, O_CLOEXEC | O_NONBLOCK) != 0)
    throw std::runtime_error("no pipe can be made");
  thread_ = config::start_thread("crema-acceptor", [this] { run(); });
}

peer_acceptor::~peer_acceptor() {
  stop();
  ::close(wake_[0]);
  ::close(wake_[1]);
}

void peer_acceptor::receive(int socket, admission admit) {
  std::lock_guard lock{mutex_};
  if (stopping_) {
    ::close(socket);
    return;
  }
  arrived_.push_back(
      {socket, std::move(admit), clock::now() + (own_.requires_proof() ? limit_ : limit_ / 4), nullptr, POLLIN});
  [[maybe_unused]] auto written = ::write(wake_[1], "", 1); // A full pipe wakes as well.
}

void peer_acceptor::stop() {
  {
    std::lock_guard lock{mutex_};
    stopping_ = true;
    [[maybe_unused]] auto written = ::write(wake_[1], "", 1);
  }
  if (thread_.joinable())
    thread_.join();
}

void peer_acceptor::run() {
  std::vector<pollfd> waiting;
  for (;;) {
    {
      std::lock_guard lock{mutex_};
      guests_.splice(guests_.end(), arrived_);
      if (stopping_)
        break;
    }
    while (guests_.size() > pending_peers::unauthenticated_max) { // The first has waited longest.
      refuse(guests_.front(), "too many others came");
      guests_.pop_front();
    }
    waiting.assign(1, {wake_[0], POLLIN, 0});
    auto next = clock::time_point::max();
    for (const auto& x : guests_) {
      waiting.push_back({x.socket, x.waits_for, 0});
      next = std::min(next, x.until);
    }
    auto left = std::chrono::ceil<std::chrono::milliseconds>(next - clock::now()).count();
    ::poll(waiting.data(), waiting.size(), guests_.empty() ? -1 : static_cast<int>(std::max<int64_t>(left, 0)));
    char bytes[64];
    while (::read(wake_[0], bytes, sizeof bytes) > 0) {
    }
    auto at = waiting.begin();
    for (auto x = guests_.begin(); x != guests_.end();)
      x = attend(*x, (++at)->revents != 0) ? std::next(x) : guests_.erase(x);
  }
  for (const auto& x : guests_)
    ::close(x.socket);
  guests_.clear();
}

bool peer_acceptor::attend(guest& x, bool ready) {
  if (!ready) {
    if (clock::now() < x.until)
      return true;
    return x.tls || x.secret ? refuse(x, "its handshake took too long") : admit_without_proof(x, "it says nothing");
  }
  if (!x.tls && !x.secret) {
    char first = 0;
    auto got = ::recv(x.socket, &first, 1, MSG_PEEK | MSG_DONTWAIT);
    if (got == 1 && first == tls::first_byte && own_.tls) {
      x.tls = std::make_unique<tls::socket>(own_.tls->connection(tls::credentials::role::peer), x.socket,
                                            tls::socket::side::accepted);
    } else if (got == 1 && first == secret_exchange::prefix.front() && own_.secret && !own_.requires_tls()) {
      x.secret = secret_exchange::accept(own_.secret, x.socket, takes_former_keys_);
    } else if (got == 1 && first == tls::first_byte) { // A node that tries TLS first, and the secret next.
      pending_->note_call({"", source_of_socket(x.socket)});
      ::close(x.socket);
      return false;
    } else {
      return admit_without_proof(x, own_.requires_tls() ? "it does not speak TLS" : "it offers no proof");
    }
    x.until = clock::now() + limit_;
  }
  return x.tls ? shake_hands(x) : check_secret(x);
}

bool peer_acceptor::check_secret(guest& x) {
  auto state = x.secret->step();
  if (state == secret_exchange::state::wants_read)
    return true;
  return state == secret_exchange::state::done ? admit(x) : refuse(x, x.secret->error());
}

bool peer_acceptor::admit_without_proof(guest& x, const char* why) {
  if (!own_.requires_proof())
    return admit(x);
  return refuse(x, std::string{why} + (own_.requires_tls() ? ", and tls.peers requires TLS"
                                                           : ", and peers.secret requires the cluster secret"));
}

bool peer_acceptor::shake_hands(guest& x) {
  switch (x.tls->handshake()) {
  case tls::socket::state::done: {
    auto why = tls::objection_to(x.tls->shown(), "");
    return why.empty() ? admit(x) : refuse(x, why);
  }
  case tls::socket::state::wants_read:
    x.waits_for = POLLIN;
    return true;
  case tls::socket::state::wants_write:
    x.waits_for = POLLOUT;
    return true;
  default:
    return refuse(x, x.tls->error());
  }
}

bool peer_acceptor::admit(guest& x) {
  x.admit(x.socket, std::move(x.tls));
  return false;
}

bool peer_acceptor::refuse(guest& x, const std::string& why) {
  auto from = source_of_socket(x.socket);
  if (x.tls || x.secret)
    pending_->note_call({"", from});
  pending_->refused(from, why, clock::now());
  ::close(x.socket);
  return false;
}

} // namespace crema
