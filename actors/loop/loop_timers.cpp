#include "actors/loop/loop_timers.hpp"

#include "actors/loop/links_loop.hpp"

#include <sys/timerfd.h>

#include <cerrno>
#include <system_error>
#include <utility>

namespace crema {

namespace {

int checked(int result, const char* call) {
  if (result < 0)
    throw std::system_error(errno, std::generic_category(), call);
  return result;
}

} // namespace

loop_timers::loop_timers(links_loop& loop)
    : event_handler(loop, checked(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC), "timerfd_create")), loop_(loop) {
  activate();
}

void loop_timers::add(clock::time_point due, caf::weak_actor_ptr to, caf::message what) {
  timers_.emplace(due, timer{std::move(to), std::move(what)});
}

void loop_timers::arm(std::optional<clock::time_point> latest) {
  auto first = timers_.empty() || (latest && *latest < timers_.begin()->first) ? latest : timers_.begin()->first;
  if (!std::exchange(rings_, false) && first == armed_)
    return;
  armed_ = first;
  auto at = first.value_or(clock::time_point{}).time_since_epoch(); // 0: never.
  auto seconds = std::chrono::floor<std::chrono::seconds>(at);
  itimerspec once{{}, {seconds.count(), (at - seconds).count()}};
  checked(::timerfd_settime(fd(), TFD_TIMER_ABSTIME, &once, nullptr), "timerfd_settime");
}

void loop_timers::handle_event(caf::io::network::operation) {
  loop_.on_event();
  rings_ = true;
  for (auto now = clock::now(); !timers_.empty() && timers_.begin()->first <= now; timers_.erase(timers_.begin())) {
    auto& [to, what] = timers_.begin()->second;
    if (auto actor = to.lock())
      actor->enqueue(actor, caf::make_message_id(), std::move(what), &backend());
  }
}

} // namespace crema
