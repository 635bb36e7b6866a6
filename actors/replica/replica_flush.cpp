// When a replica writes what it has collected, has it synced, and sends its answers.
#include "actors/errors.hpp"
#include "actors/loop/links_loop.hpp"
#include "actors/replica/replica_state.hpp"
#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

namespace {

void send_answers(replica_self self, replica_state::sender& s) {
  if (s.out.answers.empty())
    return;
  s.expected -= std::min(s.expected, s.out.answers.size());
  s.out.version = s.version;
  s.out.epoch = self->state.work->epoch();
  s.out.from = self->state.env->self;
  self->state.pieces.send(*self, *self->state.env, caf::actor_cast<caf::actor>(s.to), s.node, std::move(s.out),
                          s.takes_pieces ? s.bytes : 0);
  s.out = {};
  s.bytes = 0;
}

/// A large answer travels in pieces. A relay and an older node get it whole, or a refusal if no link would take it.
void prepare_large(const replica_state& st, replica_state::sender& s, replica_answer& a) {
  if (a.what != replica_answer::kind::ran && s.version >= first_with_copy_windows && st.links.runs_on(s.to, s.node))
    s.takes_pieces = true;
  if (s.takes_pieces || protocol::fits_one_message(a.data.size()))
    return;
  auto text =
      fmt::format("{} can send {} MiB only over a direct link to an upgraded node", st.env->name, a.data.size() >> 20);
  a.what = replica_answer::kind::refused;
  a.status = errc::too_big;
  a.data = std::move(text);
}

void answer(replica_self self, size_t source, replica_answer a) {
  auto& s = self->state.senders[source];
  if (a.what == replica_answer::kind::progress && s.version < first_with_progress)
    return;
  if (a.data.size() > self->state.env->pages.piece_bytes && s.node != self->state.env->self)
    prepare_large(self->state, s, a);
  a.has_crossed = a.what == replica_answer::kind::ran &&
                  self->state.env->shared->formats.at(protocol::stored_format::transactions).is_enabled();
  a.has_cut_off_mark = self->state.env->shared->has_cut_off_mark;
  s.bytes += a.data.size() + 64;
  if (s.out.answers.empty())
    s.out.answers.reserve(std::min(s.expected, replica_state::answers_per_message_max()));
  s.out.answers.push_back(std::move(a));
  if (s.out.answers.size() >= replica_state::answers_per_message_max() ||
      s.bytes >= replica_state::answer_bytes_per_message_max())
    send_answers(self, s);
}

void send_all(replica_self self) {
  for (auto& s : self->state.senders)
    send_answers(self, s);
  self->state.pieces.flush(*self, *self->state.env);
}

/// The store cannot be trusted any more: the node goes down and says why.
void fail(replica_self self, const storage::status& what) {
  self->state.env->log->critical("the store failed: {}", what.error);
  self->quit(fatal_error(what.error));
}

/// An earlier tick takes the place of the one that is due.
void want_tick(replica_self self) {
  auto& st = self->state;
  auto pause = st.env->config.durability_interval;
  if (st.report_soon && st.work->report_waits())
    pause = std::min(pause, st.look_again);
  auto at = self->clock().now() + pause;
  if (st.next_tick && *st.next_tick <= at)
    return;
  st.next_tick = at;
  self->remind(pause, caf::make_message(tick{}));
}

/// The report goes out once what it says is on disk.
void report_if_durable(replica_self self) {
  auto& st = self->state;
  auto report = st.work->take_report();
  if (!report)
    return;
  st.report_soon = false;
  self->send(caf::actor_cast<caf::actor>(st.report_to), std::move(*report));
  st.report_to = nullptr;
}

/// For writes that wait for nothing but time. It comes after a millisecond at the latest: more may be due by then.
void want_reminder(replica_self self) {
  constexpr protocol::monotonic least = std::chrono::microseconds{50}, most = std::chrono::milliseconds{1};
  auto& st = self->state;
  auto due = st.work->flush_due();
  if ((due || st.paused.due()) && !std::exchange(st.reminder_pending, true))
    self->remind(due ? std::clamp(*due - st.env->own_time(), least, most) : most, caf::make_message(reminder{}));
}

std::optional<shard::sync_lane> lane_for_sync(replica_self self) {
  auto* loop = self->running_loop();
  if (loop == nullptr)
    return std::nullopt;
  return shard::sync_lane{[loop](auto call) { return loop->try_blocking_call(std::move(call)); },
                          [loop](auto start) { loop->call_with_output(std::move(start)); }};
}

void end_pause(replica_state& st) {
  st.paused.end();
  st.jobs.on_pause_ended();
}

/// Each turn is followed by a flush, which asks for the next one.
void resume_paused(replica_self self) {
  if (self->state.stops || !self->state.work->has_paused())
    return;
  self->state.jobs.run_chore<replica_jobs::chore::resume_paused>([self] {
    if (!self->state.stops)
      self->state.work->go_on(answers(self));
  });
}

void resume_loaded(replica_self self) {
  if (!self->state.work->has_loaded() || std::exchange(self->state.resumes_loaded, true))
    return;
  self->state.jobs.run<needs::writable_store>([self] {
    self->state.resumes_loaded = false;
    self->state.work->set_on_lane(self->is_on_lane());
    if (!self->state.stops)
      self->state.work->resume_loaded();
    want_flush(self);
  });
}

} // namespace

shard::answer_fn answers(replica_self self) {
  return [self](size_t source, replica_answer a) { answer(self, source, std::move(a)); };
}

void want_flush(replica_self self) {
  if (self->state.flush_pending)
    return;
  self->state.flush_pending = true;
  self->flush_soon();
}

void leave_lane_if_cold(replica_self self) {
  auto& st = self->state;
  if (!st.work->take_cold_work())
    return;
  self->leave_lane_for(st.away_for);
  if (!protocol::planted(protocol::bug::cold_write_forgotten))
    st.jobs.retry_writes_off_lane();
}

void on_reminder(replica_self self) {
  auto& st = self->state;
  st.reminder_pending = false;
  auto is_over = [now = st.env->own_time()](auto due) { return due && now >= *due; };
  if (is_over(st.paused.due()))
    end_pause(st);
  resume_loaded(self);
  if (is_over(st.work->flush_due()))
    return want_flush(self);
  want_reminder(self);
}

void do_flush(replica_self self) {
  auto& st = self->state;
  st.flush_pending = false;
  auto began = self->clock().now();
  st.work->set_on_lane(self->is_on_lane());
  auto done = st.work->flush(answers(self));
  send_all(self);
  auto routine = st.links.send(*self, *st.env, st.work->epoch(), st.work->outgoing());
  if (done.ok() && st.work->needs_sync())
    st.work->begin_sync(told_by<store_has_synced>(self), lane_for_sync(self));
  if (!st.work->waiting() && !st.work->owes_answers()) // Else some are still to be answered.
    st.senders.clear();
  if (done.ok())
    done = st.work->health(); // A sync in the background may have failed.
  if (!done.ok())
    return fail(self, done);
  if (auto step = st.work->take_sharding_step())
    self->send(st.ring_manager, sharding_wanted{st.work->epoch(), std::move(*step)});
  report_if_durable(self);
  if (st.synced_batches != st.work->batches() || st.work->report_waits())
    want_tick(self);
  want_reminder(self);
  st.work->is_between_slices() ? st.jobs.request_slice() : resume_paused(self);
  auto now = self->clock().now();
  if (std::exchange(st.had_long_turn, false) || now >= began + st.flush_max || !routine)
    self->leave_lane_for(st.away_for);
  leave_lane_if_cold(self);
  self->stay_away(!self->is_due_back(now) || st.jobs.keeps_off_lane());
}

/// Has a sync done in the background; what became of it the next tick or flush finds.
void on_tick(replica_self self, storage::store& store) {
  auto& st = self->state;
  if (!st.next_tick || self->clock().now() < *st.next_tick)
    return; // Another one took its place.
  st.next_tick.reset();
  st.synced_batches = st.work->batches();
  store.request_sync();
  if (auto health = st.work->health(); !health.ok())
    return fail(self, health);
  report_if_durable(self);
  if (st.work->report_waits()) // For a sync that may be done by the next tick.
    want_tick(self);
}

void on_room(replica_self self, const std::string& error) {
  auto& st = self->state;
  auto done = st.work->on_room({error}, answers(self));
  if (!done.ok())
    return fail(self, done);
  st.jobs.on_store_writable();
}

void stop(replica_self self) {
  auto& st = self->state;
  while (!st.work->convergent().turns().empty())
    st.work->convergent().turns().go_on(answers(self));
  st.work->wait_with(nullptr); // Nothing is read any more.
  st.jobs.on_stop();
  end_pause(st);
  do_flush(self);
  st.pieces.ignore_windows();
  st.pieces.flush(*self, *st.env);
  st.stops = true; // No more is taken, so syncs come to an end.
  if (st.work->syncing())
    return;
  auto closed = st.work->close();
  if (!closed.ok())
    return fail(self, closed);
  self->quit(caf::exit_reason::user_shutdown);
}

void on_synced(replica_self self, const std::string& error) {
  if (!error.empty())
    return fail(self, {error});
  self->state.work->on_synced(answers(self));
  if (self->state.stops)
    return stop(self);
  want_flush(self);
}

} // namespace crema
