#include "actors/modes/strong/scheduler_answers.hpp"

#include <fmt/format.h>

namespace crema {

void scheduler_answers::report_delays(lease_instant now) {
  if (!waiting_.empty())
    waiting_.for_each([&](waiting_request& x) {
      if (!x.is_announced && now >= x.heard + last_answer_time && makes_progress(x, now))
        report_progress(x);
    });
}

/// True if a long request is running, and `x` is that request or waits for it. The same for eviction and locks.
bool scheduler_answers::makes_progress(const waiting_request& x, lease_instant now) const {
  constexpr std::chrono::seconds load_max{1};
  const auto& primary = *held_.find(x.partition)->primary();
  if (!primary.may_begin(now) || primary.has_run(x.command.id))
    return false;
  auto works = [&](const sliced_requests::running& y) {
    return now < y.thread->waits_since().value_or(now) + load_max;
  };
  const auto* paused = sliced_.find(x.partition);
  if (paused != nullptr &&
      (!primary.home().is_running() || &x == &paused->request || x.reason == wait_reason::paused_attempt))
    return works(*paused);
  if (auto attempt = primary.home().attempt_of(x.command.id))
    return !primary.driver().silent_for(*attempt, now);
  if (x.reason == wait_reason::lock)
    return !primary.locks().wait_of(x.command.id, now).silent;
  if (waiting_.has_line(x.partition) && waiting_.first(x.partition).reason == wait_reason::eviction)
    return true;
  return waiting_.has_line(x.partition) && // Its line waits for a thread.
         any_of(sliced_.all(), [&](const auto& y) { return works(*y.second); });
}

void scheduler_answers::on_probe(size_t source, const replica_op& op, held_partition& x, lease_instant now,
                                 const answer_fn& answer) {
  if (x.primary()->is_committing(op.request_id())) {
    replica_answer a;
    a.request = op.request;
    a.what = replica_answer::kind::progress;
    a.durable = x.primary()->may_begin(now);
    return answer(source, std::move(a));
  }
  auto* paused = sliced_.find(x.id);
  auto* request = paused != nullptr && paused->request.command.id == op.request_id() ? &paused->request
                                                                                     : waiting_.find(op.request_id());
  if (request == nullptr || request->partition != x.id)
    return; // Its answer is on its way.
  auto goes_on = makes_progress(*request, now);
  request->heard = goes_on ? now : request->heard;
  report_progress(*request, goes_on ? op.probed_at() : std::chrono::nanoseconds{});
}

void scheduler_answers::report_progress(waiting_request& x, std::chrono::nanoseconds probed_at) {
  auto& a = answers_.emplace_back(x.command.from.source, replica_answer{}).second;
  a.request = x.command.from.request;
  a.what = replica_answer::kind::progress;
  a.is_long = x.needs_slices;
  a.data = awaited_lock(x, context_.env().own_time());
  a.set_probed_at(probed_at);
  x.is_announced = true;
}

std::string scheduler_answers::awaited_lock(const waiting_request& x, lease_instant now) const {
  const auto& primary = *held_.find(x.partition)->primary();
  if (auto attempt = primary.home().attempt_of(x.command.id)) {
    if (auto at = primary.driver().silent_for(*attempt, now))
      return fmt::format("partition {}, whose primary does not answer", *at);
    if (auto at = primary.driver().awaited_by(*attempt))
      return fmt::format("a lock or vote of partition {}", *at);
  }
  if (x.reason != wait_reason::lock)
    return {};
  auto [home, silent, is_paused] = primary.locks().wait_of(x.command.id, now);
  auto words = fmt::format("a lock in partition {}", x.partition.partition);
  if (home)
    words += fmt::format(", held by a request of partition {}", *home);
  if (silent)
    words += fmt::format("; the primary of partition {} does not answer", *silent);
  return words;
}

void scheduler_answers::refuse_overdue(const waiting_request& x, lease_instant now) {
  const auto& primary = *held_.find(x.partition)->primary();
  if (auto lock = awaited_lock(x, now); !lock.empty() && primary.may_begin(now))
    return refuse(x, errc::late, "the request waits for " + lock);
  refuse(x, errc::late,
         !primary.may_begin(now)                 ? primary.why_requests_wait()
         : x.reason == wait_reason::record       ? "its disk is slow"
         : x.reason == wait_reason::lease        ? "the owners that are in sync have answered too slowly"
         : x.reason == wait_reason::attempt      ? "other partitions have answered too slowly"
         : x.reason == wait_reason::move         ? "it is copying a renamed collection to shard the bucket"
         : primary.holds_writes()                ? "it is evicting keys"
         : x.reason == wait_reason::older_client ? "older blocked clients are still being served"
                                                 : "it is busy with a slow script or command");
}

void scheduler_answers::end_attempt(const waiting_request& x) {
  auto& own = *held_.find(x.partition);
  if (!own.primary()->home().has(x.command.id))
    return;
  own.primary()->home().give_up(x.command.id);
  held_.wake(own);
}

void scheduler_answers::refuse(const waiting_request& x, errc why, std::string_view text) {
  end_attempt(x);
  replica_op op;
  op.what = replica_op::kind::run;
  op.request = x.command.from.request;
  context_.refuse(x.command.from.source, op, why, std::string{text},
                  [this](size_t source, replica_answer a) { answers_.emplace_back(source, std::move(a)); });
}

void scheduler_answers::answer_with(const waiting_request& x, const protocol::strong::reply& told) {
  end_attempt(x);
  auto encoded = protocol::strong::encode(told); // It may pause, and a flush then takes answers_.
  auto& a = answers_.emplace_back(x.command.from.source, replica_answer{}).second;
  a.request = x.command.from.request;
  a.what = replica_answer::kind::ran;
  a.data = std::move(encoded);
}

void scheduler_answers::flush(const answer_fn& answer) {
  for (auto& [source, a] : std::exchange(answers_, {}))
    answer(source, std::move(a));
}

} // namespace crema
