// The part of a request_scheduler that ends long requests at their limits, and refuses those behind a busy script.
#include "actors/modes/strong/request_scheduler.hpp"

#include "protocol/modes/strong/blocking/put_backs.hpp"
#include "protocol/ring/script_times.hpp"

#include <fmt/format.h>

namespace crema {

/// The request ends a little before its coordinator gives up, so that its client learns that nothing was done.
bool request_scheduler::is_given_up(const running& x, lease_instant now) const {
  return now >= x.request.heard + primary_timeout(context_.env().config) - last_answer_time;
}

bool request_scheduler::review(running& x, lease_instant now) {
  using protocol::strong::reply;
  auto limits = protocol::script_times::of(context_.ring());
  auto partition = x.request.partition;
  auto script = x.script;
  if (script && script->is_killed) {
    answers_.answer_with(sliced_.cancel(partition),
                         reply::error(fmt::format("ERR Script killed by user with {} KILL...",
                                                  script->is_function ? "FUNCTION" : "SCRIPT")));
  } else if (x.thread->cpu_time() > limits.cpu_limit && !is_put_back(x.request.command.what)) {
    answers_.answer_with(
        sliced_.cancel(partition),
        reply::error(fmt::format("ERR the {} used more than {} ms of CPU time (script-cpu-limit) and was "
                                 "stopped; nothing was changed",
                                 script ? "script" : "command", limits.cpu_limit.count())));
  } else if (is_given_up(x, now)) {
    answers_.refuse_overdue(sliced_.cancel(partition), now);
  } else {
    auto is_busy = limits.busy_after.count() > 0 && now >= x.began + limits.busy_after;
    if (script && !script->is_busy.exchange(is_busy) && is_busy)
      refuse_behind(x, now);
    return true;
  }
  return false;
}

void request_scheduler::refuse_behind(const running& x, lease_instant now) {
  auto partition = x.request.partition;
  const auto& locks = held_.find(partition)->primary()->locks();
  auto is_behind = [&](const waiting_request& y) {
    return y.partition == partition && (is_occupied(partition) || y.reason == wait_reason::paused_attempt ||
                                        locks.wait_of(y.command.id, now).is_paused);
  };
  for (const auto& other : waiting_.take_if(is_behind))
    answers_.refuse(other, errc::busy, long_scripts::busy_text(x.script->is_function));
}

} // namespace crema
