#include "actors/errors.hpp"
#include "actors/interfaces.hpp"
#include "actors/link/loop_actor.hpp"
#include "actors/replica/paused_keys.hpp"
#include "actors/replica/replica_links.hpp"
#include "actors/replica/shard.hpp"
#include "protocol/data/vnode_clocks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <functional>

namespace crema {

// A thin shell: messages into shard events, answers into one batch per sender and flush.
struct replica_state {
  static inline constexpr const char* name = "replica";
  static constexpr size_t answers_per_message_max = 1024;
  static constexpr size_t answer_bytes_per_message_max = size_t{512}
                                                         << 10; // A slow link must carry one within its timeout.

  struct sender {
    caf::strong_actor_ptr to;
    answer_batch out;
    uint16_t version = message_version_newest; // Of its last batch.
    size_t bytes = 0;
    size_t expected = 0; // Operations of its batches that are not answered yet, about.
  };
  env_ptr env;
  std::unique_ptr<shard> work;
  std::vector<sender> senders; // Of the operations collected since the last flush.
  bool flush_pending = false, reminder_pending = false;
  using time_point = caf::actor_clock::time_point;
  std::optional<time_point> next_tick; // Interval durability: a sync is due then.
  uint64_t synced_batches = 0;         // How many batches the last one covered.
  /// Somebody waits for the report: so often the replica looks whether the disk has what it says.
  static constexpr std::chrono::milliseconds look_again{10};
  bool report_soon = false;
  caf::strong_actor_ptr report_to;
  /// Sync and scrub, in the order in which they came: between two of them requests of clients have their turn. But not
  /// the repair of one key, which a read may wait for.
  std::deque<std::function<void()>> background;
  bool background_due = false;
  settlement settled;                           // The newest.
  bool cleaning = false;                        // There is more that may go by it.
  std::vector<std::function<void()>> elsewhere; ///< What must not be done on the loop of links.
  /// So long a flush may take there. If one takes longer the disk is slow, and the replica stays away for a while.
  static constexpr std::chrono::milliseconds flush_max{20};
  static constexpr std::chrono::seconds away_for{1};
  time_point away_until{};
  paused_keys paused;
  uint64_t refused_late = 0;
  static constexpr size_t early_bytes_max = size_t{32} << 20; ///< Of those that wait for a ring.
  struct early_batch {
    caf::strong_actor_ptr from;
    replica_batch batch;
    size_t bytes = 0;
  };
  /// What writes, while a batch of the shard waits for room in the store, in the order in which it came. Each returns
  /// whether it is done.
  std::deque<std::function<bool()>> held_back;
  std::deque<early_batch> early; // Of rings that are not known here yet.
  size_t early_bytes = 0;
  caf::actor ring_manager; // Who has told a ring; null until then.
  replica_links links;     // To those of other nodes.
  bool leaves = false;     // The node is drained: others are to be primaries.
  bool stops = false;      // When what it has taken is on disk.
  bool ticks = false;      // While there are partitions with primaries.
};
using replica_self = caf::stateful_actor<replica_state, loop_actor>*;

namespace {

void send_answers(replica_self self, replica_state::sender& s) {
  if (s.out.answers.empty())
    return;
  s.expected -= std::min(s.expected, s.out.answers.size());
  s.out.version = s.version;
  s.out.epoch = self->state.work->epoch();
  s.out.from = self->state.env->self;
  self->send(caf::actor_cast<caf::actor>(s.to), std::move(s.out));
  s.out = {};
  s.bytes = 0;
}

void answer(replica_self self, size_t source, replica_answer a) {
  auto& s = self->state.senders[source];
  s.bytes += a.data.size() + 64;
  if (s.out.answers.empty())
    s.out.answers.reserve(std::min(s.expected, replica_state::answers_per_message_max));
  s.out.answers.push_back(std::move(a));
  if (s.out.answers.size() >= replica_state::answers_per_message_max ||
      s.bytes >= replica_state::answer_bytes_per_message_max)
    send_answers(self, s);
}

shard::answer_fn answers(replica_self self) {
  return [self](size_t source, replica_answer a) { answer(self, source, std::move(a)); };
}

size_t source_of(replica_self self, const caf::strong_actor_ptr& sender) {
  auto& all = self->state.senders;
  for (size_t i = 0; i < all.size(); ++i)
    if (all[i].to == sender)
      return i;
  all.emplace_back();
  all.back().to = sender;
  return all.size() - 1;
}

void send_all(replica_self self) {
  for (auto& s : self->state.senders)
    send_answers(self, s);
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
  self->delayed_send(self, pause, tick{});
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

void want_flush(replica_self self) {
  if (self->state.flush_pending)
    return;
  self->state.flush_pending = true;
  self->send(self, flush{});
}

/// What a thread of the store calls when it has done something for this replica.
template <class Message>
std::function<void(storage::status)> told_by(replica_self self) {
  return [me = self->address()](const storage::status& outcome) {
    if (auto to = caf::actor_cast<caf::strong_actor_ptr>(me)) // It may have died meanwhile.
      caf::anon_send(caf::actor_cast<caf::actor>(to), Message{outcome.error});
  };
}

/// For writes that wait for nothing but time. It comes after a millisecond at the latest: more may be due by then.
void want_reminder(replica_self self) {
  constexpr protocol::monotonic least = std::chrono::microseconds{50}, most = std::chrono::milliseconds{1};
  auto& st = self->state;
  auto due = st.work->flush_due();
  if ((due || st.paused.due()) && !std::exchange(st.reminder_pending, true))
    self->delayed_send(self, due ? std::clamp(*due - st.env->own_time(), least, most) : most, reminder{});
}

void on_reminder(replica_self self) {
  auto& st = self->state;
  st.reminder_pending = false;
  auto is_over = [now = st.env->own_time()](auto due) { return due && now >= *due; };
  if (is_over(st.paused.due()))
    st.paused.end();
  if (is_over(st.work->flush_due()))
    return want_flush(self);
  want_reminder(self);
}

void do_flush(replica_self self) {
  auto& st = self->state;
  st.flush_pending = false;
  auto began = self->clock().now();
  auto done = st.work->flush(answers(self));
  send_all(self);
  st.links.send(self, *st.env, st.work->epoch(), st.work->outgoing());
  if (done.ok() && st.work->needs_sync())
    st.work->begin_sync(told_by<store_has_synced>(self));
  if (!st.work->waiting() && !st.work->owes_answers()) // Else some are still to be answered.
    st.senders.clear();
  if (done.ok())
    done = st.work->health(); // A sync in the background may have failed.
  if (!done.ok())
    return fail(self, done);
  report_if_durable(self);
  if (st.synced_batches != st.work->batches() || st.work->report_waits())
    want_tick(self);
  want_reminder(self);
  auto now = self->clock().now();
  if (now >= began + st.flush_max)
    st.away_until = now + st.away_for;
  self->stay_away(now < st.away_until || !st.background.empty() || !st.elsewhere.empty() || !st.held_back.empty());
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

/// Runs `act`, which may write: at once, or when what waits for the store has been written.
template <class Act>
void in_turn(replica_self self, Act act) {
  auto& st = self->state;
  if (st.held_back.empty() && st.work->make_room(answers(self)))
    return act();
  st.held_back.emplace_back([self, act = std::move(act)]() mutable {
    auto room = self->state.work->make_room(answers(self));
    if (room)
      act();
    return room;
  });
}

/// What the node itself wants written.
template <class Message, class Work>
void write_in_turn(replica_self self, Message& x, Work work) {
  in_turn(self, [self, x = std::move(x), work] {
    work(*self->state.work, x);
    want_flush(self);
  });
}

void on_room(replica_self self, const std::string& error) {
  auto& st = self->state;
  auto done = st.work->on_room({error}, answers(self));
  if (!done.ok())
    return fail(self, done);
  while (!st.held_back.empty() && st.held_back.front()())
    st.held_back.pop_front();
  want_flush(self);
}

caf::error to_error(const shard::failure& f) { return make_errc(f.why, f.text); }

template <class Request>
partition_id partition_of(const Request& x) {
  return x.partition;
}
/// Of many partitions each is looked at in its turn.
partition_id partition_of(const count_request& x) { return x.partitions.empty() ? 0 : x.partitions.front(); }

/// Control requests start with a version and an epoch as well.
template <class Request>
std::optional<shard::failure> check(replica_self self, const Request& x) {
  if (!self->state.env->speaks.include(x.version))
    return shard::failure{errc::unknown_version,
                          fmt::format("{} does not speak version {}", self->state.env->name, x.version)};
  if (self->state.work->stale(x.epoch, partition_of(x)))
    return shard::failure{errc::stale_epoch,
                          fmt::format("epoch {} is older than {}", x.epoch, self->state.work->epoch())};
  return {};
}

void want_background(replica_self self) {
  auto& st = self->state;
  if (st.background_due || st.background.empty())
    return;
  st.background_due = true;
  self->send(self, background_turn{});
}

/// At once, unless links wait for what is done here.
void do_elsewhere(replica_self self, std::function<void()> job) {
  if (!self->on_loop())
    return job();
  self->state.elsewhere.push_back(std::move(job));
  if (self->state.elsewhere.size() == 1)
    self->send(self, elsewhere_turn{});
  self->stay_away(true);
}

/// Not on the loop: a flush leads back there only when nothing is left to be done here.
void on_elsewhere_turn(replica_self self) {
  for (auto& job : std::exchange(self->state.elsewhere, {}))
    job();
  want_flush(self);
}

/// Behind what is in the mailbox now, and behind all that was put off before.
void put_off(replica_self self, std::function<void()> job) {
  self->state.background.push_back(std::move(job));
  want_background(self);
}

/// What nobody needs any more goes as fast as requests allow: it may be made faster than settlements come.
void clean_up(replica_self self) {
  auto& st = self->state;
  if (!st.work->settle(st.settled, answers(self)) || std::exchange(st.cleaning, true))
    return;
  put_off(self, [self] {
    self->state.cleaning = false;
    clean_up(self);
  });
}

/// One job, and a flush before the next.
void on_background_turn(replica_self self) {
  auto turn = [self] {
    auto& st = self->state;
    st.background_due = false;
    if (st.background.empty())
      return; // It stops.
    auto job = std::move(st.background.front());
    st.background.pop_front();
    job(); // It may have written, or left something for the next flush.
    want_flush(self);
    want_background(self);
  };
  do_elsewhere(self, [self, turn] { in_turn(self, turn); });
}

/// What `work` makes of the request, or why not; in its turn, unless it is to be at once.
template <class Reply, class Request, class Work>
caf::result<Reply> reply_to(replica_self self, Request& x, Work work, bool at_once = false) {
  auto promise = self->make_response_promise<Reply>();
  auto job = [self, promise, request = std::move(x), work]() mutable {
    Reply reply;
    reply.version = request.version;
    auto failed = check(self, request);
    if (!failed)
      failed = work(*self->state.work, request, reply);
    if (failed)
      promise.deliver(to_error(*failed));
    else
      promise.deliver(std::move(reply));
  };
  if (at_once) {
    do_elsewhere(self, [self, job = std::move(job)] {
      in_turn(self, [self, job]() mutable {
        job();
        want_flush(self);
      });
    });
  } else {
    put_off(self, std::move(job));
  }
  return promise;
}

/// Nobody waits any more for a write that has been on its way for long, and its dot may have been given up as lost.
/// @param heard the newest time of our clock that its sender had heard.
bool is_late(replica_self self, int64_t heard) {
  auto now = self->clock().now().time_since_epoch().count();
  return heard < 0 || heard > now || std::chrono::nanoseconds{now - heard} >= late_after(self->state.env->config);
}

/// Who sent it knows a ring that this node has not heard of yet, and counts on its being refused what is older. So it
/// waits for that ring, which is on its way.
void wait_for_ring(replica_self self, const caf::strong_actor_ptr& from, replica_batch batch) {
  auto& st = self->state;
  size_t bytes = 0;
  for (const auto& op : batch.ops)
    bytes += op.key.size() + op.data.size() + op.context.size() + 64;
  for (st.early_bytes += bytes; st.early_bytes > replica_state::early_bytes_max && !st.early.empty();) {
    st.early_bytes -= st.early.front().bytes;
    st.early.pop_front(); // Its requests end at their deadlines.
  }
  st.early.push_back({from, std::move(batch), bytes});
  if (st.ring_manager)
    self->send(st.ring_manager, ring_wanted{});
}

void on_batch(replica_self self, const caf::strong_actor_ptr& from, replica_batch& batch);

/// What handles some operations of a batch later. @pre the batch has none left.
std::function<void()> taking_again(replica_self self, const caf::strong_actor_ptr& from, replica_batch batch,
                                   std::vector<replica_op> ops) {
  batch.ops = std::move(ops);
  return [self, from, again = std::move(batch)]() mutable { on_batch(self, from, again); };
}

/// @returns whether the operation is one that is not answered.
bool take_note(replica_state& st, uint64_t epoch, const replica_op& op) {
  if (op.what == replica_op::kind::pause)
    st.paused.pause(op, st.env->own_time());
  if (op.what == replica_op::kind::everywhere)
    for (const auto& [vnode, writes] : protocol::decode_clocks(op.data).value_or(protocol::vnode_clocks{}))
      if (!st.work->stale(epoch, vnode.partition)) // Else it says so of other owners.
        st.work->note_everywhere(vnode, writes);
  return op.what == replica_op::kind::pause || op.what == replica_op::kind::everywhere;
}

/// Leaves in the batch what has to wait for the store: writes, and none overtakes another. @returns whether all is
/// done.
/// @param first nothing waits that came before the batch.
bool take(replica_self self, const caf::strong_actor_ptr& from, replica_batch& batch, bool first) {
  auto& st = self->state;
  std::vector<replica_op> later, paused, slow;
  auto source = source_of(self, from);
  st.senders[source].version = batch.version;
  st.senders[source].expected += batch.ops.size();
  auto late = is_late(self, batch.heard);
  st.work->hurry(self->on_loop());
  for (auto& op : batch.ops) {
    if (take_note(st, batch.epoch, op))
      continue;
    if (st.paused.holds_up(op)) {
      paused.push_back(std::move(op));
      continue;
    }
    auto status = st.work->stale(batch.epoch, op.partition)         ? errc::stale_epoch
                  : late && op.writes()                             ? errc::late
                  : op.key.empty() || op.key.size() > key_bytes_max ? errc::too_big
                                                                    : errc::ok;
    auto waits = [&] {
      return !first || !later.empty() || st.work->waiting() ||
             (st.work->reads_first(op) && !st.work->make_room(answers(self)));
    };
    if (status == errc::ok && op.writes() && waits()) {
      later.push_back(std::move(op));
      continue;
    }
    if (status == errc::ok) {
      op.from = batch.from;
      st.work->handle(source, std::move(op), answers(self));
      continue;
    }
    replica_answer a;
    a.request = op.request;
    a.status = status;
    a.data = fmt::format("{} refuses: {}", st.env->name, to_string(a.status));
    answer(self, source, std::move(a));
    st.refused_late += status == errc::late ? 1 : 0;
  }
  batch.ops.clear();
  for (auto& [from_here, op] : st.work->take_put_off())
    slow.push_back(std::move(op));
  if (!slow.empty())
    do_elsewhere(self, taking_again(self, from, batch, std::move(slow)));
  if (!paused.empty())
    st.paused.afterwards(taking_again(self, from, batch, std::move(paused)));
  batch.ops = std::move(later);
  return batch.ops.empty();
}

void on_batch(replica_self self, const caf::strong_actor_ptr& from, replica_batch& batch) {
  auto& st = self->state;
  if (st.stops || !st.env->speaks.include(batch.version)) // An answer would have to be in that version.
    return;
  if (batch.epoch > st.work->epoch())
    return wait_for_ring(self, from, std::move(batch));
  if (self->on_loop() &&
      std::any_of(batch.ops.begin(), batch.ops.end(), [&st](const auto& op) { return st.work->may_take_long(op); }))
    return do_elsewhere(self, [self, from, later = std::move(batch)]() mutable { on_batch(self, from, later); });
  if (!take(self, from, batch, st.held_back.empty()))
    st.held_back.emplace_back([self, from, rest = std::move(batch)]() mutable { return take(self, from, rest, true); });
  want_flush(self);
}

/// From another replica of partitions that are here.
void on_log_batch(replica_self self, log_batch& x) {
  auto& st = self->state;
  if (st.stops || !st.env->speaks.include(x.version))
    return;
  if (x.epoch > st.work->epoch() || st.links.waits_for_ring()) { // Its sender counts on roles that are not known yet.
    st.links.wait_for_ring(std::move(x));
    if (st.ring_manager)
      self->send(st.ring_manager, ring_wanted{});
    return;
  }
  auto messages = st.links.receive(x);
  if (!messages)
    return;
  in_turn(self, [self, from = x.from, bytes = std::move(*messages)] {
    protocol::byte_reader in{bytes};
    protocol::strong::log_message m;
    for (auto count = in.varint(); count > 0 && read_message(in, m); --count)
      self->state.work->on_message(from, m, answers(self));
    if (!in.finished())
      self->state.env->log->error("{} sent a log message that does not decode", self->state.env->name_of(from));
    want_flush(self);
  });
}

void want_primary_tick(replica_self self) {
  if (!std::exchange(self->state.ticks, true))
    self->delayed_send(self, replica_links::interval, primary_tick{});
}

void on_primary_tick(replica_self self) {
  self->state.ticks = false;
  in_turn(self, [self] {
    auto& st = self->state;
    auto wanted = st.work->on_time(st.leaves, answers(self));
    if (!wanted.empty() && st.ring_manager)
      self->send(st.ring_manager, roles_wanted{st.work->epoch(), std::move(wanted)});
    want_flush(self);
    if (st.work->has_primaries())
      want_primary_tick(self);
  });
}

void stop(replica_self self) {
  auto& st = self->state;
  st.work->wait_with(nullptr);    // Nothing is read any more.
  for (auto& job : st.background) // Who waits for it would not hear that nothing comes.
    job();
  st.background.clear();
  st.paused.end();
  do_flush(self);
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

caf::behavior replica(caf::stateful_actor<replica_state, loop_actor>* self, const env_ptr& env,
                      const replica_options& options) {
  auto& st = self->state;
  st.env = env;
  drop_unexpected(self, env);
  st.work = std::make_unique<shard>(env, options.store, options.id, options.index, options.count, *options.clocks,
                                    options.directory);
  st.work->wait_with(told_by<store_has_room>(self));
  return behavior_of<replica_messages>(
      [self](replica_batch& batch) { on_batch(self, self->current_sender(), batch); },
      [self](flush) { do_flush(self); },
      [self](log_batch& x) { on_log_batch(self, x); }, // CAF tries them in this order.
      [self](const store_has_synced& x) { on_synced(self, x.error); }, [self](reminder) { on_reminder(self); },
      [self](background_turn) { on_background_turn(self); }, [self](elsewhere_turn) { on_elsewhere_turn(self); },
      [self](const store_has_room& x) { on_room(self, x.error); },
      [self, store = options.store](tick) { on_tick(self, *store); },
      [self](const clock_request& x) -> caf::result<clock_reply> {
        clock_reply reply;
        reply.version = x.version;
        auto failed = check(self, x);
        if (!failed)
          failed = self->state.work->clock_of({x.bucket, x.partition}, reply.clock);
        if (failed)
          return to_error(*failed);
        return reply;
      },
      [self](page_request& x) {
        auto asker = reinterpret_cast<uintptr_t>(self->current_sender().get());
        auto of_one_key = !x.key.empty();
        return reply_to<page_message>(
            self, x,
            [self, asker](shard& work, const page_request& request, page_message& page) {
              return work.make_page(request, page, answers(self), asker);
            },
            of_one_key);
      },
      [self](page_message& x) {
        auto of_one_key = x.keys.size() == 1;
        return reply_to<page_applied>(
            self, x,
            [self](shard& work, const page_message& page, page_applied& applied) {
              if (is_late(self, page.heard))
                return std::optional{shard::failure{errc::late, "the page may be old"}};
              return work.apply_page(page, applied, answers(self));
            },
            of_one_key);
      },
      [self](const fill_begin& x) -> caf::result<fill_begun> {
        auto promise = self->make_response_promise<fill_begun>();
        put_off(self, [self, promise, x]() mutable {
          promise.deliver(fill_begun{self->state.work->begin_fill(x.task, answers(self))});
        });
        return promise;
      },
      [self](const fill_abandon& x) {
        put_off(self, [self, x] { self->state.work->abandon_fill(x.vnode, answers(self)); });
      },
      [self](fill_request& x) {
        return reply_to<fill_page>(self, x, [self](shard& work, const fill_request& request, fill_page& page) {
          return work.make_fill_page(request, page, answers(self));
        });
      },
      [self](fill_page& x) {
        return reply_to<page_applied>(self, x, [self](shard& work, const fill_page& page, page_applied&) {
          return work.apply_fill_page(page, answers(self));
        });
      },
      [self](scrub_request& x) {
        return reply_to<scrub_found>(self, x, [self](shard& work, const scrub_request& request, scrub_found& found) {
          return work.look(request, found, answers(self));
        });
      },
      [self](scrub_read& x) {
        return reply_to<scrub_states>(self, x, [self](shard& work, const scrub_read& request, scrub_states& states) {
          return work.read_keys(request, states, answers(self));
        });
      },
      [self](key_repairs& x) {
        return reply_to<keys_repaired>(self, x, [self](shard& work, const key_repairs& repairs, keys_repaired& done) {
          return work.repair_keys(repairs, done, answers(self));
        });
      },
      [self](kept_number& x) {
        write_in_turn(self, x, [](shard& work, const kept_number& y) { work.put_number(y.name, y.number); });
      },
      [self](births& x) {
        write_in_turn(self, x, [self](shard& work, const births& y) { work.be_born(y.vnodes, answers(self)); });
      },
      [self](openings& x) {
        write_in_turn(self, x, [self](shard& work, const openings& y) { work.open(y.tasks, answers(self)); });
      },
      [self](settlement& x) {
        write_in_turn(self, x, [self](shard& /*work*/, const settlement& y) {
          self->state.settled = y;
          clean_up(self);
        });
      },
      [self](closing& x) {
        write_in_turn(self, x, [self](shard& work, const closing& y) { work.close_gaps(y.task, answers(self)); });
      },
      [self](drop_temporary& x) {
        write_in_turn(self, x, [self](shard& work, const drop_temporary& y) { work.drop(y.task, answers(self)); });
      },
      [self](const report_request& x) {
        self->state.report_soon = self->state.report_soon || x.soon;
        if (x.again)
          return want_flush(self);
        in_turn(self, [self, x, from = self->current_sender()] {
          self->state.report_to = from;
          self->state.work->begin_report(x, answers(self));
          want_flush(self);
        });
      },
      [self](const count_request& x) -> caf::result<count_reply> {
        auto promise = self->make_response_promise<count_reply>();
        do_elsewhere(self, [self, x, promise]() mutable {
          count_reply reply;
          reply.version = x.version;
          auto failed = check(self, x);
          for (size_t i = 0; !failed && i < x.partitions.size(); ++i)
            failed = self->state.work->count_keys({x.bucket, x.partitions[i]}, reply.keys);
          if (failed)
            promise.deliver(to_error(*failed));
          else
            promise.deliver(reply);
        });
        return promise;
      },
      [self](const partition_check& x) -> caf::result<partition_compared> {
        auto promise = self->make_response_promise<partition_compared>();
        put_off(self, [self, x, promise] {
          auto done = [promise](partition_compared told) mutable { promise.deliver(std::move(told)); };
          self->state.work->compare(x, done, answers(self));
        });
        return promise;
      },
      [self](primary_tick) { on_primary_tick(self); },
      [self](const peer_linked& x) {
        self->state.links.add(x);
        self->state.work->on_link(x.node, true);
      },
      [self](const peer_unlinked& x) {
        self->state.links.remove(x.node);
        self->state.work->on_link(x.node, false);
      },
      [self](const own_drain& x) { self->state.leaves = x.drained; },
      [self](const ring_published& x) {
        in_turn(self, [self, ring = x.ring, from = caf::actor_cast<caf::actor>(self->current_sender())] {
          auto& s = self->state;
          s.ring_manager = from;
          s.work->on_ring(ring, answers(self));
          s.early_bytes = 0;
          for (auto& early : std::exchange(s.early, {})) // Some may have to wait for the next one.
            on_batch(self, early.from, early.batch);
          for (auto& early : s.links.take_waiting())
            on_log_batch(self, early);
          if (s.work->has_primaries())
            want_primary_tick(self);
          want_flush(self);
          self->send(s.ring_manager, ring_taken{ring->epoch});
        });
      },
      [self](stats_request) {
        auto counters = self->state.work->counters();
        counters["refused_late"] = self->state.refused_late;
        return stats{std::move(counters), {}, {}};
      },
      [self](stop_request) { do_elsewhere(self, [self] { in_turn(self, [self] { stop(self); }); }); });
}

} // namespace

caf::actor spawn_replica(caf::actor_system& system, env_ptr env, replica_options options) {
  if (!env->own_threads)
    return system.spawn(replica, env, options);
  return options.on_loop ? spawn_on_loop(system, replica, env, options)
                         : system.spawn<caf::detached>(replica, env, options);
}

} // namespace crema
