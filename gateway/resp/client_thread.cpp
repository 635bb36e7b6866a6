#include "gateway/resp/client_thread.hpp"

#include "config/start_thread.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

namespace crema::gateway {

namespace {

int checked(int result, const char* what) {
  if (result < 0)
    throw std::system_error(errno, std::system_category(), what);
  return result;
}

uint32_t mask_of(client_loop::directions x) { return (x.in ? EPOLLIN : 0U) | (x.out ? EPOLLOUT : 0U); }

} // namespace

client_thread::client_thread()
    : epoll_(checked(::epoll_create1(EPOLL_CLOEXEC), "epoll_create1")),
      alarm_(checked(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd")) {
  epoll_event e{};
  e.events = EPOLLIN | EPOLLET; // Told of each alarm, whether it is read or not.
  e.data.fd = alarm_;
  checked(::epoll_ctl(epoll_, EPOLL_CTL_ADD, alarm_, &e), "epoll_ctl");
}

client_thread::~client_thread() {
  stop();
  ::close(alarm_);
  ::close(epoll_);
}

void client_thread::start() {
  thread_ = config::start_thread("crema-resp", [this] { run(); });
}

void client_thread::stop() {
  if (!thread_.joinable())
    return;
  post([this] { over_ = true; });
  thread_.join();
}

void client_thread::post(std::function<void()> what) {
  {
    std::lock_guard lock(mutex_);
    posted_.push_back(std::move(what));
    if (!std::exchange(asleep_, false))
      return;
  }
  ::eventfd_write(alarm_, 1);
}

void client_thread::watch(int socket, watcher& who, directions awaited) {
  auto index = static_cast<size_t>(socket);
  if (index >= places_.size())
    places_.resize(index + 1);
  auto& place = places_[index];
  auto before = mask_of(place.awaited), now = mask_of(awaited);
  place = {&who, awaited};
  if (now == before)
    return;
  epoll_event e{};
  e.events = now;
  e.data.fd = socket;
  // Without any wish the kernel would still tell of a broken connection, again and again.
  auto change = now == 0 ? EPOLL_CTL_DEL : before == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD;
  checked(::epoll_ctl(epoll_, change, socket, &e), "epoll_ctl");
}

void client_thread::close(int socket) {
  if (auto index = static_cast<size_t>(socket); index < places_.size())
    places_[index] = {};
  ::close(socket);
}

void client_thread::run() {
  while (!over_) {
    look_at_sockets(fall_asleep());
    work();
  }
}

void client_thread::look_at_sockets(bool wait) {
  std::array<epoll_event, 64> events;
  auto count = ::epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), wait ? -1 : 0);
  for (int i = 0; i < count; ++i) {
    const auto& e = events[static_cast<size_t>(i)];
    auto index = static_cast<size_t>(e.data.fd);
    if (index >= places_.size() || places_[index].who == nullptr) // The alarm, or closed a moment ago.
      continue;
    auto broken = (e.events & (EPOLLERR | EPOLLHUP)) != 0;
    places_[index].who->on_socket({broken || (e.events & EPOLLIN) != 0, broken || (e.events & EPOLLOUT) != 0});
  }
}

void client_thread::work() {
  {
    std::lock_guard lock(mutex_);
    asleep_ = false;
    now_.swap(posted_);
  }
  for (auto& what : now_)
    what();
  now_.clear();
}

bool client_thread::fall_asleep() {
  std::lock_guard lock(mutex_);
  return asleep_ = posted_.empty();
}

} // namespace crema::gateway
