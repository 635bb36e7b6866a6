// Which operations of a batch a replica handles at once, and which wait: for a ring, the store, or another thread.
#include "actors/replica/replica_state.hpp"
#include "protocol/data/vnode_clocks.hpp"

#include <fmt/format.h>

namespace crema {

namespace {

size_t source_of(replica_self self, const caf::strong_actor_ptr& sender) {
  auto& all = self->state.senders;
  for (size_t i = 0; i < all.size(); ++i)
    if (all[i].to == sender)
      return i;
  all.emplace_back();
  all.back().to = sender;
  return all.size() - 1;
}

/// Returns a job that handles the batch as if it had just arrived.
replica_jobs::job taking_again(replica_self self, const caf::strong_actor_ptr& from, replica_batch batch) {
  return [self, from, again = std::move(batch)]() mutable { on_batch(self, from, again); };
}

/// The sender knows a newer ring than this node, and relies on the refusal of requests from older rings. So the batch
/// waits for that ring.
void wait_for_ring(replica_self self, const caf::strong_actor_ptr& from, replica_batch batch) {
  auto& st = self->state;
  size_t bytes = 0;
  for (const auto& op : batch.ops)
    bytes += op.key.size() + op.data.size() + op.context.size() + 64;
  st.jobs.hold_early_requests(bytes, taking_again(self, from, std::move(batch)));
  if (st.ring_manager)
    self->send(st.ring_manager, ring_wanted{});
}

/// @returns whether the operation is one that is not answered.
bool take_note(replica_state& st, uint64_t epoch, const replica_op& op) {
  if (op.what == replica_op::kind::pause)
    st.paused.pause(op, st.env->own_time());
  if (op.what == replica_op::kind::everywhere)
    for (const auto& [vnode, writes] : protocol::decode_clocks(op.data).value_or(protocol::vnode_clocks{})) {
      if (st.work->stale(epoch, vnode.partition)) // It says so of other owners.
        continue;
      if (op.has_context)
        st.env->shared.write().settled.note_present(vnode, writes, protocol::node_set{op.context}, op.time);
      else
        st.work->note_everywhere(vnode, writes);
    }
  return op.what == replica_op::kind::pause || op.what == replica_op::kind::everywhere;
}

errc refusal_of(const replica_state& st, const replica_batch& batch, const replica_op& op, bool late) {
  return st.work->stale(batch.epoch, op)                   ? errc::stale_epoch
         : late && op.writes()                             ? errc::late
         : op.key.empty() || op.key.size() > key_bytes_max ? errc::too_big
         : op.may_be_held && st.held.contains(batch.from)  ? errc::busy
                                                           : errc::ok;
}

/// As shard::read_ahead, for the writes that are going to run. Strong requests load their keys themselves.
bool read_ahead(replica_state& st, const replica_batch& batch, bool late) {
  std::vector<const replica_op*> writes;
  for (const auto& op : batch.ops)
    if (op.writes() && op.what != replica_op::kind::run && refusal_of(st, batch, op, late) == errc::ok)
      writes.push_back(&op);
  return st.work->read_ahead(writes);
}

/// Leaves in the batch what has to wait for the store: writes, and none overtakes another. @returns whether all is
/// done.
/// @param first nothing waits that came before the batch.
bool take(replica_self self, const caf::strong_actor_ptr& from, replica_batch& batch, bool first) {
  auto& st = self->state;
  std::vector<replica_op> later, paused, held;
  auto source = source_of(self, from);
  st.senders[source].version = batch.version;
  st.senders[source].node = batch.from;
  st.senders[source].expected += batch.ops.size();
  auto late = is_late(self, batch.heard);
  st.work->set_on_lane(self->is_on_lane());
  st.work->prefetch(batch.ops);
  auto may_write = first && !st.work->waiting() && read_ahead(st, batch, late);
  for (auto& op : batch.ops) {
    if (take_note(st, batch.epoch, op))
      continue;
    if (st.paused.holds_up(op)) {
      paused.push_back(std::move(op));
      continue;
    }
    auto status = refusal_of(st, batch, op, late);
    auto waits = [&] {
      return !may_write || !later.empty() || st.work->waiting() ||
             (st.work->reads_first(op) && !st.work->make_room(answers(self)));
    };
    op.from = batch.from;
    st.senders[source].takes_pieces |= op.takes_pieces;
    if (status == errc::ok && op.writes() && waits()) {
      if (!st.work->answer_at_once(source, op, answers(self)))
        later.push_back(std::move(op));
      continue;
    }
    if (status == errc::ok) {
      st.work->handle(source, std::move(op), answers(self));
      continue;
    }
    replica_answer a;
    a.request = op.request;
    a.status = status;
    a.not_run = op.what == replica_op::kind::run;
    a.data = fmt::format("{} refuses: {}", st.env->name, to_string(a.status));
    answers(self)(source, std::move(a));
    st.refused_late += status == errc::late ? 1 : 0;
    if (status == errc::busy)
      held.push_back(std::move(op));
  }
  if (auto holder = held.empty() ? caf::actor{} : caf::actor_cast<caf::actor>(st.holder))
    self->send(holder, replica_batch{batch.version, batch.epoch, batch.from, batch.heard, std::move(held)});
  batch.ops.clear();
  if (!paused.empty()) {
    auto rest = batch;
    rest.ops = std::move(paused);
    st.jobs.hold_paused_writes(taking_again(self, from, std::move(rest)));
  }
  batch.ops = std::move(later);
  return batch.ops.empty();
}

} // namespace

/// Nobody waits any more for a write that has been on its way for long, and its dot may have been given up as lost.
/// @param heard the newest time of our clock that its sender had heard.
bool is_late(replica_self self, int64_t heard) {
  auto now = self->clock().now().time_since_epoch().count();
  return heard < 0 || heard > now || std::chrono::nanoseconds{now - heard} >= late_after(self->state.env->config);
}

void on_batch(replica_self self, const caf::strong_actor_ptr& from, replica_batch& batch) {
  auto& st = self->state;
  if (st.stops || !st.env->speaks.include(batch.version)) // An answer would have to be in that version.
    return;
  if (batch.epoch > st.work->epoch())
    return wait_for_ring(self, from, std::move(batch));
  if (self->is_on_lane() && any_of(batch.ops, [&st](const auto& op) { return st.work->may_take_long(op); }))
    return st.jobs.run<needs::off_lane>(taking_again(self, from, std::move(batch)));
  if (!take(self, from, batch, !st.jobs.has_waiting_writes()))
    st.jobs.wait_for_store([self, from, rest = std::move(batch)]() mutable { return take(self, from, rest, true); });
  leave_lane_if_cold(self);
  want_flush(self);
}

/// From another replica of partitions that are here.
void on_log_batch(replica_self self, log_batch& x) {
  auto& st = self->state;
  if (st.stops || !st.env->speaks.include(x.version))
    return;
  // A sender with a newer ring relies on roles that this node does not know yet.
  if (x.epoch > st.work->epoch() || st.jobs.has_early_log_messages()) {
    auto bytes = x.messages.size();
    st.jobs.hold_early_log_messages(bytes, [self, again = std::move(x)]() mutable { on_log_batch(self, again); });
    if (st.ring_manager)
      self->send(st.ring_manager, ring_wanted{});
    return;
  }
  auto messages = st.links.receive(x);
  if (!messages)
    return;
  auto is_large = shard::is_large_batch(*messages);
  st.jobs.run_log_messages(is_large, [self, from = x.from, bytes = std::move(*messages)]() mutable {
    if (!self->state.work->on_messages(from, std::move(bytes), answers(self)))
      self->state.had_long_turn = true;
    want_flush(self);
  });
}

} // namespace crema
