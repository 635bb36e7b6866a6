// The message handlers of the replica actor.
#include "actors/errors.hpp"
#include "actors/link/fast_path.hpp"
#include "actors/replica/replica_state.hpp"
#include "actors/stateful.hpp"

#include <fmt/format.h>

namespace crema {

namespace {

/// Runs work that may change any vnode, or that reports on all of them, while no job of key_turns is paused.
/// @pre The store is writable.
void between_key_turns(replica_self self, std::function<void()> work) {
  self->state.work->convergent().turns().run_between(std::move(work));
}

/// Runs a write that another actor of this node has requested.
template <class Message, class Work>
void run_own_write(replica_self self, Message& x, const Work& work) {
  self->state.jobs.run<needs::writable_store>([self, x = std::move(x), work]() mutable {
    between_key_turns(self, [self, message = std::move(x), work] { work(*self->state.work, message); });
    want_flush(self);
  });
}

caf::error to_error(const failure& f) { return make_errc(f.why, f.text); }

template <class Request>
partition_id partition_of(const Request& x) {
  return x.partition;
}
partition_id partition_of(const feed_request& x) { return x.vnode().partition; }
/// Of many partitions each is looked at in its turn.
partition_id partition_of(const count_request& x) { return x.partitions.empty() ? 0 : x.partitions.front(); }

/// Control requests start with a version and an epoch as well.
template <class Request>
result<void> check(replica_self self, const Request& x) {
  if (!self->state.env->speaks.include(x.version))
    return fail(errc::unknown_version, fmt::format("{} does not speak version {}", self->state.env->name, x.version));
  if (self->state.work->stale(x.epoch, partition_of(x)) || self->state.work->predates_vacating(x.epoch, x.bucket))
    return fail(errc::stale_epoch, fmt::format("epoch {} is older than {}", x.epoch, self->state.work->epoch()));
  // A repair by another node must not overtake a ring, which may vacate a member. A read repair starts with the clock.
  constexpr auto is_repair = std::is_same_v<Request, clock_request> || std::is_same_v<Request, key_repairs>;
  if (is_repair && x.epoch > self->state.work->epoch() && self->state.work->has_sessions(x.bucket))
    return fail(errc::stale_epoch, fmt::format("{} does not know epoch {} yet", self->state.env->name, x.epoch));
  return {};
}

/// Upkeep reads keys that nobody has used for long, so it is likely to wait for the disk.
bool upkeep_must_leave_lane(replica_self self) { return self->is_on_lane() && self->state.work->upkeep_reads_keys(); }

/// What nobody needs any more goes as fast as requests allow: it may be made faster than settlements come.
void clean_up(replica_self self) {
  auto& st = self->state;
  auto is_put_off = upkeep_must_leave_lane(self);
  st.has_begun_settlement = st.has_begun_settlement || !is_put_off;
  if (is_put_off || st.work->tombstones().settle(st.settled, answers(self)))
    st.jobs.run_chore<replica_jobs::chore::remove_tombstones>(
        [self] { between_key_turns(self, [self] { clean_up(self); }); });
}

/// The planner sends a vnode's task only once, so a settlement that was put off passes its tasks on to the next one.
void on_settlement(replica_self self, const settlement& next) {
  auto& st = self->state;
  auto older = std::exchange(st.settled, next);
  if (!std::exchange(st.has_begun_settlement, false)) {
    std::set<vnode_id> renewed;
    for (const auto& task : next.tasks)
      if (!task.stable.empty())
        renewed.insert(task.vnode);
    for (auto& task : older.tasks)
      if (!task.stable.empty() && !renewed.contains(task.vnode))
        st.settled.tasks.push_back(std::move(task));
  }
  clean_up(self);
}

void limit_due_entries(replica_self self) {
  auto& st = self->state;
  auto& gc = st.work->tombstones();
  if (st.jobs.is_waiting(replica_jobs::chore::empty_expired) ||
      !(upkeep_must_leave_lane(self) || gc.measure_overdue() || gc.empty_expired(answers(self)) ||
        st.work->pruner().step(answers(self)) || st.work->convergent().sweep(answers(self))))
    return;
  st.jobs.run_chore<replica_jobs::chore::empty_expired>([self] {
    if (!self->state.stops)
      limit_due_entries(self);
  });
}

template <class Reply, class Request, class Work, class... More>
result<Reply> checked(replica_self self, const Request& request, const Work& work, const More&... more) {
  CREMA_CHECK(check(self, request));
  CREMA_TRY(Reply reply, work(*self->state.work, request, more...));
  reply.version = request.version;
  return reply;
}

result<clock_reply> read_clock(shard& work, const clock_request& x) {
  clock_reply reply;
  CREMA_TRY(reply.clock, work.clock_of({x.bucket, x.partition}));
  return reply;
}

result<count_reply> read_count(shard& work, const count_request& x) {
  count_reply reply;
  for (auto partition : x.partitions) {
    CREMA_TRY(auto keys, work.count_keys({x.bucket, partition}));
    reply.keys += keys;
  }
  return reply;
}

template <class Request>
bool may_read_rows(const Request& /*x*/) {
  return true;
}
bool may_read_rows(const scrub_request& x) { return !x.heads_only; }
bool may_read_rows(const feed_request& /*x*/) { return false; }
bool may_read_rows(const inspect_request& /*x*/) { return false; }

template <class Reply>
constexpr bool has_objects =
    std::is_same_v<Reply, page_message> || std::is_same_v<Reply, fill_page> || std::is_same_v<Reply, scrub_states>;

/// @returns the error to send in place of a page that a large key has taken far beyond the size that was asked for.
template <class Reply>
caf::error keep_if_large(replica_self self, Reply& page, size_t asked_bytes) {
  constexpr protocol::tunable<size_t> asked_bytes_max{size_t{16} << 20, 0, 400};
  auto& st = self->state;
  auto bytes = page.bytes();
  if (page.version >= first_with_message_pieces &&
      bytes > std::min(asked_bytes, asked_bytes_max()) + st.env->pages.piece_bytes)
    return st.kept.keep_reply(self->system(), caf::make_message(std::move(page)), st.env->own_time());
  return protocol::fits_one_message(bytes) ? caf::none
                                           : make_errc(errc::too_big, "a key is too large for an older crema");
}

/// Replies with the result of `work`, which runs in the background.
/// @param at_once overtakes other background work. The repair of one key does, because a read may wait for it.
template <class Reply, class Request, class Work>
caf::result<Reply> reply_to(replica_self self, Request& x, Work work, bool at_once = false) {
  auto promise = self->make_response_promise<Reply>();
  auto reply = std::make_shared<result<Reply>>();
  auto needs_turn = may_read_rows(x);
  size_t asked_bytes = 0;
  if constexpr (has_objects<Reply>)
    asked_bytes = x.bytes_max;
  key_turns::job steps{x.vnode()};
  steps.work = [self, reply, request = std::move(x), work](const answer_fn& answer) {
    *reply = checked<Reply>(self, request, work, answer);
  };
  steps.then = [=]() mutable {
    auto error = *reply ? caf::error{} : to_error(reply->error());
    if constexpr (has_objects<Reply>)
      error = error ? error : keep_if_large(self, **reply, asked_bytes);
    if (error)
      promise.deliver(std::move(error));
    else
      promise.deliver(std::move(**reply));
  };
  auto job = [self, needs_turn, both = std::move(steps)]() mutable {
    if (needs_turn && self->state.work->is_convergent(both.vnode.bucket))
      return self->state.work->convergent().turns().add(std::move(both), answers(self));
    both.work(answers(self));
    both.then();
  };
  if (at_once) {
    self->state.jobs.run<needs::off_lane | needs::writable_store>([self, job = std::move(job)]() mutable {
      job();
      want_flush(self);
    });
  } else {
    self->state.jobs.run_in_background(std::move(job));
  }
  return promise;
}

void on_message_piece(replica_self self, const message_piece& x) {
  auto& st = self->state;
  auto promise = self->make_response_promise();
  self->leave_lane_for(replica_state::away_for);
  auto m = st.kept.on_piece(self->system(), x, st.env->own_time());
  if (!m)
    promise.deliver(to_error(m.error()));
  else if (m->match_elements<page_message>())
    promise.delegate(caf::actor{self}, std::move(m->get_mutable_as<page_message>(0)));
  else if (m->match_elements<key_repairs>())
    promise.delegate(caf::actor{self}, std::move(m->get_mutable_as<key_repairs>(0)));
  else
    promise.deliver(std::move(*m));
}

void want_primary_tick(replica_self self) {
  if (!std::exchange(self->state.ticks, true))
    self->remind(replica_links::interval, caf::make_message(primary_tick{}));
}

void on_primary_tick(replica_self self) {
  self->state.ticks = false;
  self->state.jobs.run<needs::writable_store>([self] {
    auto& st = self->state;
    st.work->set_on_lane(self->is_on_lane());
    auto wanted = st.work->on_time(st.leaves, answers(self));
    if (!wanted.empty() && st.ring_manager)
      self->send(st.ring_manager, roles_wanted{st.work->epoch(), std::move(wanted)});
    want_flush(self);
    if (st.work->has_primaries())
      want_primary_tick(self);
  });
}

void adopt_ring(replica_self self, const protocol::ring_ptr& ring, const caf::actor& ring_manager) {
  auto& st = self->state;
  if (ring->epoch < st.work->epoch()) // A newer ring has overtaken this one while the replica left its lane.
    return;
  st.ring_manager = ring_manager;
  st.work->on_ring(ring, answers(self));
  st.jobs.on_ring_adopted();
  if (st.work->has_primaries())
    want_primary_tick(self);
  want_flush(self);
  self->send(st.ring_manager, ring_taken{ring->epoch});
}

caf::behavior replica(stateful<replica_state, loop_actor>* self, const env_ptr& env, const replica_options& options) {
  auto& st = self->state;
  st.env = env;
  drop_unexpected(self, env);
  self->flush_by([self] { do_flush(self); });
  st.work = std::make_unique<shard>(env, options.store, options.id, options.index, options.count, *options.clocks,
                                    options.directory);
  st.work->wait_with(told_by<store_has_room>(self));
  return behavior_of<replica_messages>(
      [self](replica_batch& batch) {
        if (!unpack_or_log(*self->state.env, batch))
          return;
        if (answer_pieces::is_piece_of_large(batch))
          self->leave_lane_for(replica_state::away_for);
        auto is_whole = self->state.pieces.receive(*self, *self->state.env, batch);
        is_whole ? on_batch(self, self->current_sender(), batch) : want_flush(self);
      },
      [self](flush) { do_flush(self); },
      [self](log_batch& x) { // CAF tries them in this order.
        self->state.links.take_receipt(*self, *self->state.env, x) ? want_flush(self) : on_log_batch(self, x);
      },
      [self](const store_has_synced& x) {
        self->state.jobs.run<needs::no_long_turn>([self, x] { on_synced(self, x.error); });
      },
      [self](reminder) { on_reminder(self); }, [self](background_turn) { self->state.jobs.on_background_turn(); },
      [self](elsewhere_turn) { self->state.jobs.on_off_lane_turn(); },
      [self](const store_has_room& x) {
        self->state.jobs.run<needs::no_long_turn>([self, x] { on_room(self, x.error); });
      },
      [self, store = options.store](tick) { on_tick(self, *store); },
      [self](const clock_request& x) -> caf::result<clock_reply> {
        auto reply = checked<clock_reply>(self, x, read_clock);
        if (!reply)
          return to_error(reply.error());
        return std::move(*reply);
      },
      [self](page_request& x) {
        auto asker = reinterpret_cast<uintptr_t>(self->current_sender().get());
        auto of_one_key = !x.key.empty();
        return reply_to<page_message>(
            self, x,
            [asker](shard& work, const page_request& request, const answer_fn& answer) {
              return work.pages().make_page(request, answer, asker);
            },
            of_one_key);
      },
      [self](page_message& x) {
        auto of_one_key = x.keys.size() == 1;
        return reply_to<page_applied>(
            self, x,
            [self](shard& work, const page_message& page, const answer_fn& answer) -> result<page_applied> {
              if (is_late(self, page.heard))
                return fail(errc::late, "the page may be old");
              return work.pages().apply_page(page, answer);
            },
            of_one_key);
      },
      [self](const fill_begin& x) -> caf::result<fill_begun> {
        auto promise = self->make_response_promise<fill_begun>();
        self->state.jobs.run_in_background([self, promise, x]() mutable {
          between_key_turns(self, [self, promise, x]() mutable {
            promise.deliver(fill_begun{self->state.work->refills().begin_fill(x.task, answers(self))});
          });
        });
        return promise;
      },
      [self](const fill_abandon& x) {
        self->state.jobs.run_in_background([self, x] {
          between_key_turns(self, [self, x] { self->state.work->refills().abandon_fill(x.vnode, answers(self)); });
        });
      },
      [self](fill_request& x) {
        return reply_to<fill_page>(self, x, [](shard& work, const fill_request& request, const answer_fn& answer) {
          return work.refill_pages().make_page(request, answer);
        });
      },
      [self](fill_page& x) {
        return reply_to<page_applied>(self, x, [](shard& work, const fill_page& page, const answer_fn& answer) {
          return work.refills().apply_fill_page(page, answer).transform([] { return page_applied{}; });
        });
      },
      [self](scrub_request& x) {
        return reply_to<scrub_found>(self, x, [](shard& work, const scrub_request& request, const answer_fn& answer) {
          return work.scrubs().hash_range(request, answer);
        });
      },
      [self](feed_request& x) -> caf::result<feed_reply> {
        if (x.query.empty())
          return feed_reply{x.version, protocol::encode_marks(self->state.work->feed_marks(x))};
        return reply_to<feed_reply>(self, x, [](shard& work, const feed_request& request, const answer_fn& answer) {
          return work.feed().make_page(request.vnode(), request.query, answer).transform([](std::string page) {
            return feed_reply{message_version_newest, std::move(page)};
          });
        });
      },
      [self](inspect_request& x) {
        return reply_to<inspect_reply>(self, x,
                                       [](shard& work, const inspect_request& request, const answer_fn& answer) {
                                         return work.inspect_keys(request, answer);
                                       });
      },
      [self](scrub_read& x) {
        return reply_to<scrub_states>(self, x, [](shard& work, const scrub_read& request, const answer_fn& answer) {
          return work.scrubs().read_keys(request, answer);
        });
      },
      [self](key_repairs& x) {
        return reply_to<keys_repaired>(self, x, [](shard& work, const key_repairs& repairs, const answer_fn& answer) {
          return work.scrubs().repair_keys(repairs, answer);
        });
      },
      [self](const message_piece& x) { on_message_piece(self, x); },
      [self](kept_number& x) {
        run_own_write(self, x, [](shard& work, const kept_number& y) { work.put_number(y.name, y.number); });
      },
      [self](held_sources& x) {
        self->state.held = std::move(x.members);
        self->state.holder = caf::actor_cast<caf::actor_addr>(self->current_sender());
      },
      [self](bootstraps& x) {
        run_own_write(self, x, [self](shard& work, const bootstraps& y) { work.bootstrap(y.vnodes, answers(self)); });
      },
      [self](openings& x) {
        run_own_write(self, x, [self](shard& work, const openings& y) { work.open(y.tasks, answers(self)); });
      },
      [self](settlement& x) {
        run_own_write(self, x, [self](shard& /*work*/, const settlement& y) { on_settlement(self, y); });
      },
      [self](closing& x) {
        run_own_write(self, x,
                      [self](shard& work, const closing& y) { work.tombstones().close_gaps(y.task, answers(self)); });
      },
      [self](drop_temporary& x) {
        run_own_write(self, x, [self](shard& work, const drop_temporary& y) { work.drop(y.task, answers(self)); });
      },
      [self](report_request& x) {
        self->state.kept.forget_unused(self->state.env->own_time());
        self->state.report_soon = self->state.report_soon || x.soon;
        if (x.again)
          return want_flush(self);
        run_own_write(self, x, [self, from = self->current_sender()](shard& work, const report_request& y) {
          self->state.report_to = from;
          work.begin_report(y, answers(self));
          limit_due_entries(self);
        });
      },
      [self](const count_request& x) -> caf::result<count_reply> {
        auto promise = self->make_response_promise<count_reply>();
        self->state.jobs.run<needs::off_lane>([self, x, promise]() mutable {
          if (auto reply = checked<count_reply>(self, x, read_count))
            promise.deliver(*reply);
          else
            promise.deliver(to_error(reply.error()));
        });
        return promise;
      },
      [self](const partition_check& x) -> caf::result<partition_compared> {
        auto promise = self->make_response_promise<partition_compared>();
        self->state.jobs.run_in_background([self, x, promise] {
          auto done = [promise](partition_compared told) mutable { promise.deliver(std::move(told)); };
          self->state.work->compare(x, done, answers(self));
        });
        return promise;
      },
      [self](primary_tick) { on_primary_tick(self); },
      [self](const peer_linked& x) {
        self->state.jobs.run<needs::no_long_turn>([self, x] {
          self->state.links.add(*self->state.env, x);
          self->state.work->on_link(x.node, true);
        });
      },
      [self](const peer_unlinked& x) {
        self->state.pieces.on_unlinked(x.node);
        self->state.jobs.run<needs::no_long_turn>([self, node = x.node] {
          self->state.links.remove(node);
          self->state.work->on_link(node, false);
        });
      },
      [self](const peer_route& x) { self->state.links.set_route(x); },
      [self](const own_drain& x) { self->state.leaves = x.drained; },
      [self](const ring_published& x) {
        auto adopt = [self, ring = x.ring, from = caf::actor_cast<caf::actor>(self->current_sender())] {
          adopt_ring(self, ring, from);
        };
        // With thousands of partitions this takes so long that the leases on the lane's connections would end.
        self->state.jobs.run<needs::off_lane>([self, adopt, ring = x.ring] {
          self->state.jobs.run<needs::writable_store>(
              [self, ring] { self->state.work->cancel_for(ring, answers(self)); });
          self->state.jobs.run<needs::writable_store>(adopt);
        });
      },
      [self](const sizes_request& x) { return sizes_reply{x.version, self->state.work->sizes()}; },
      [self](stats_request) {
        auto counters = self->state.work->counters();
        counters["refused_late"] = self->state.refused_late;
        stats all{std::move(counters), {}, {}};
        all.tombstones = self->state.work->tombstones().load();
        return all;
      },
      [self](stop_request) { self->state.jobs.run<needs::off_lane | needs::writable_store>([self] { stop(self); }); });
}

} // namespace

bool replica_state::is_on_lane() const { return self_->is_on_lane(); }
void replica_state::leave_lane() { self_->stay_away(true); }
void replica_state::request_off_lane_turn() { self_->send(self_, elsewhere_turn{}); }
void replica_state::request_background_turn() { self_->send(self_, background_turn{}); }
void replica_state::request_flush() { want_flush(self_); }
bool replica_state::make_room() { return work->make_room(answers(self_)); }
void replica_state::next_slice() { work->next_slice(answers(self_)); }

caf::actor spawn_replica(caf::actor_system& system, env_ptr env, replica_options options) {
  return spawn_on_loop(system, options.lane, replica, env, options);
}

} // namespace crema
