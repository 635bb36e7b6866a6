#include "actors/replica/shard.hpp"

#include "actors/modes/factory.hpp"
#include "actors/replica/large_key_recovery.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/sync/vnode_turns.hpp"

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;
using protocol::vnode_role;
using protocol::vnode_state;

shard::shard(env_ptr env, std::shared_ptr<storage::store> store, replica_id self, size_t index, size_t count,
             const std::vector<std::pair<vnode_id, dot_clock>>& clocks, uint64_t directory)
    : env_(std::move(env)),
      commit_(
          std::move(store), (size_t{env_->config.storage.object_cache_mb.value_or(32)} << 20) / count,
          [this] { collect(); },
          [this] {
            for (auto& rules : rules_)
              rules->on_written();
          }),
      clock_(env_, commit_, index), vnodes_(env_, commit_, self, index, count, directory) {
  for (auto mode : protocol::bucket_modes)
    rules_[static_cast<size_t>(mode)] = make_partition_rules(mode, shard_context{parts_});
  vnodes_.load(clocks, [this](const protocol::bucket& bucket) { return partitions_of(bucket); });
  for (auto& [id, at] : vnodes_.all())
    if (at.node.rule() == conflict_rule::crdt && !at.lost.empty())
      if (auto recovered = recover_large_keys(at, vnodes_, convergent_, commit_); !recovered)
        commit_.fail(recovered.error().text);
  adopt_ring(env_->first_ring);
  commit_.write_now({});
}

void shard::adopt_ring(protocol::ring_ptr ring) {
  env_->shared.write().settled.note_vacating(ring->last_vacating);
  for (auto id : vnodes_.adopt_ring(std::move(ring)))
    pages_.forget_ahead(id);
  tell_partitions([](own_partitions& x) { x.on_ring(); });
  env_->shared.write().leases.take(vnodes_.index(), epoch());
  vnodes_.take_roles([this](const protocol::bucket& bucket) { return partitions_of(bucket); });
}

void shard::on_ring(protocol::ring_ptr ring, const answer_fn& answer) {
  commit_.write_now(answer);
  reads_.answer_reads(answer); // They were asked for by the ring of before.
  auto changes = [&](vnode_id id) {
    return ring->find_bucket(id.bucket) == nullptr || id.partition >= ring->partitions() ||
           ring->since_of(id.partition) != vnodes_.ring().since_of(id.partition);
  };
  convergent_.turns().finish_if(changes, answer);
  commit_.write_now(answer);
  adopt_ring(std::move(ring));
  if (vnodes_.ring().epoch > 1 && vnodes_.ring().members.size() == 1) // No peer will tell it the time.
    clock_.note_nothing_announced();
  commit_.write_now(answer);
}

partition_rules* shard::rules_of(bucket_id id) const {
  const auto* bucket = vnodes_.ring().find_bucket(id);
  return bucket != nullptr ? rules_[static_cast<size_t>(bucket->mode)].get() : nullptr;
}

own_partitions* shard::partitions_of(const protocol::bucket& bucket) const {
  return rules_[static_cast<size_t>(bucket.mode)]->partitions();
}

/// A turn has nobody to return an error to, so the next flush reports it.
void shard::keep_failure(const storage::status& what) {
  if (!what.ok())
    commit_.fail(what.error);
}

void shard::handle(size_t source, replica_op op, const answer_fn& answer) {
  ++ops_since_sync_;
  if (op.what != replica_op::kind::run || op.data.size() < large_bytes())
    return run(source, op, answer);
  turn_.begin([this, source, large = std::move(op)](const answer_fn& later) mutable { run(source, large, later); },
              answer);
}

void shard::run(size_t source, replica_op& op, const answer_fn& answer) {
  auto* rules = rules_of(op.bucket);
  held_vnode* at = nullptr;
  if (rules == nullptr || rules->partitions() == nullptr) {
    auto found = vnodes_.find(op);
    if (!found)
      return shard_context{parts_}.refuse(source, op, found.error().why, std::move(found.error().text), answer);
    at = *found;
    if (at == nullptr)
      return reads_.answer_nothing(
          source, op, {op.vnode(), vnodes_.ring().find_bucket(op.bucket)->conflict, vnodes_.self(), {}}, answer);
  }
  if (at != nullptr && at->node.rule() == conflict_rule::crdt && op.writes())
    write_convergent(source, op, *at, answer);
  else
    rules->handle(source, op, at, answer);
  if (waiting() || (!rules->is_full() && commit_.batch().bytes() <= group_commit::batch_bytes_max()))
    return;
  auto write = [this](const answer_fn& to) { keep_failure(commit_.write_or_wait(to)); };
  has_long_work() ? turn_.begin(write, answer) : write(answer);
}

void shard::write_convergent(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) {
  auto& turns = convergent_.turns();
  if (!turns.holds(at.id) && key_turns::try_quickly([&] { rules_of(op.bucket)->handle(source, op, &at, answer); }))
    return;
  convergent_keys::long_request request{source, op.request, at.id, op.key.size() + op.data.size(), true};
  auto write = [this, source, queued = std::move(op)](const answer_fn& later) mutable {
    auto found = vnodes_.find(queued);
    if (!found)
      return false;
    rules_of(queued.bucket)->handle(source, queued, *found, later);
    commit_.write_if_large(later);
    return true;
  };
  convergent_.queue(request, std::move(write), answer);
}

bool shard::is_convergent(bucket_id id) const {
  const auto* bucket = vnodes_.ring().find_bucket(id);
  return bucket != nullptr && bucket->is_convergent();
}

bool shard::make_room(const answer_fn& answer) {
  if (waiting() || !has_long_work())
    return commit_.make_room(answer);
  turn_.begin([this](const answer_fn& later) { commit_.make_room(later); }, answer);
  return !waiting();
}

storage::status shard::on_room(storage::status written, const answer_fn& answer) {
  if (!written.ok() || commit_.batch().bytes() < large_bytes())
    return commit_.on_room(std::move(written), answer);
  turn_.begin([this](const answer_fn& later) { keep_failure(commit_.on_room({}, later)); }, answer);
  return {};
}

bool shard::reads_first(const replica_op& op) const {
  const auto* rules = commit_.batch().operations() > 0 ? rules_of(op.bucket) : nullptr;
  return rules != nullptr && rules->reads_first(op);
}

bool shard::answer_at_once(size_t source, const replica_op& op, const answer_fn& answer) {
  auto* rules = rules_of(op.bucket);
  return rules != nullptr && op.data.size() < large_bytes() && rules->answer_at_once(source, op, answer);
}

void shard::prefetch(const std::vector<replica_op>& ops) {
  if (ops.size() < 2)
    return;
  std::vector<storage::store::key_ref> keys;
  keys.reserve(ops.size());
  for (const auto& op : ops) {
    keys.push_back({op.vnode(), op.key});
    if (const auto* rules = op.what == replica_op::kind::run ? rules_of(op.bucket) : nullptr)
      rules->expect(op);
  }
  commit_.objects().prefetch(keys);
}

bool shard::read_ahead(const std::vector<const replica_op*>& writes) {
  std::vector<storage::store::key_ref> keys;
  for (const auto* op : writes) {
    const auto* rules = rules_of(op->bucket);
    const auto* at = rules != nullptr ? vnodes_.get(op->vnode()) : nullptr;
    if (at == nullptr)
      continue;
    auto rule = at->node.rule();
    if (rules->reads_first(*op) || rule == conflict_rule::crdt || (rule == conflict_rule::siblings && op->gives()) ||
        (op->remove && at->overdue.is_at_limit))
      keys.push_back({at->node.id(), op->key});
  }
  return shard_context{parts_}.read_ahead(keys);
}

bool shard::upkeep_reads_keys() {
  return any_of(vnodes_.all(), [](const auto& x) {
    const auto& at = x.second;
    return at.has_due_entries || at.pasts_due > 0 || (at.may_have_garbage && at.node.rule() == conflict_rule::crdt);
  });
}

bool shard::may_take_long(const replica_op& op) const {
  const auto* rules = rules_of(op.bucket);
  return rules != nullptr && rules->may_take_long(op);
}

storage::status shard::flush(const answer_fn& answer) {
  if (!turn_.may_begin() || !commit_.healthy() || !has_long_work())
    return write_and_answer(answer);
  turn_.begin([this](const answer_fn& later) { keep_failure(write_and_answer(later)); }, answer);
  return is_between_slices() || !commit_.healthy() ? write_and_answer(answer) : storage::status{};
}

storage::status shard::write_and_answer(const answer_fn& answer) {
  if (planted(bug::read_before_write))
    reads_.answer_reads(answer);
  auto written = commit_.waiting() ? storage::status{} : commit_.write_or_wait(answer);
  if (!written.ok())
    return written;
  if (!parts_.on_lane)
    reads_.answer_reads(answer);
  else if (!reads_.answer_warm_reads(answer))
    shard_context{parts_}.leave_lane();
  tell_partitions([&answer](own_partitions& x) { x.answer(answer); });
  return {};
}

void shard::begin_sync(const std::function<void(storage::status)>& done, const std::optional<sync_lane>& lane) {
  constexpr std::chrono::milliseconds quick_sync_max{2};
  commit_.begin_sync();
  probes_disk_ = false;
  tell_partitions([](own_partitions& x) { x.on_sync(); });
  auto since = env_->own_time();
  env_->shared.write().leases.begin_sync(since);
  auto on_end = [env = env_, since, done](storage::status synced) {
    // On the thread of the sync: a shard that is busy is no disk that hangs.
    env->shared.write().leases.end_sync(since, env->own_time());
    done(std::move(synced));
  };
  // Other requests would have to wait for the lane.
  auto is_alone = std::exchange(ops_since_sync_, 0) <= 1 && env_->shared->leases.last_sync_time() < quick_sync_max;
  const auto& store = commit_.shared_store();
  if (!lane)
    store->sync_later(on_end);
  else if (!is_alone || !lane->try_blocking_call([store, on_end] { on_end(store->sync()); }))
    lane->call_with_output([store, on_end] { store->sync_later(on_end); });
}

void shard::on_synced(const answer_fn& answer) {
  commit_.on_synced(answer);
  tell_partitions([](own_partitions& x) { x.on_disk(); });
}

void shard::note_everywhere(vnode_id vnode, const dot_clock& writes) {
  if (auto* at = vnodes_.get(vnode))
    at->everywhere.join(writes);
  env_->shared.write().settled.note_everywhere(vnode, writes);
}

bool shard::stale(uint64_t epoch, const replica_op& op) const {
  const auto& ring = vnodes_.ring();
  if (op.what == replica_op::kind::run && epoch < ring.epoch)
    if (auto roles = ring.roles.find({op.bucket, op.partition});
        roles != ring.roles.end() && epoch < roles->second.term)
      return true;
  return stale(epoch, op.partition) || (!op.writes() && predates_vacating(epoch, op.bucket));
}

bool shard::has_sessions(bucket_id id) const {
  const auto* bucket = vnodes_.ring().find_bucket(id);
  return bucket != nullptr && bucket->has_sessions();
}

result<std::string> shard::clock_of(vnode_id id) {
  CREMA_TRY(const auto* at, vnodes_.find_whole(id));
  // A read repair takes a dot in this clock for a write that reads can see.
  return commit_.readable_clock(at->node).encode();
}

void shard::open(const std::vector<protocol::opening_task>& tasks, const answer_fn& answer) {
  for (const auto& task : tasks) {
    auto* at = vnodes_.get(task.vnode);
    if (at == nullptr || !protocol::opens(vnodes_.ring(), task, at->role, at->state, at->node.clock()))
      continue;
    at->after_crash =
        at->after_crash && vnodes_.ring().stores(protocol::stored_formats[protocol::stored_format::summaries]);
    at->self_contained.reset();
    vnodes_.complete(*at, task.epoch);
  }
  commit_.write_now(answer);
}

void shard::bootstrap(const std::vector<vnode_id>& vnodes, const answer_fn& answer) {
  for (auto id : vnodes) {
    auto* at = vnodes_.get(id);
    if (at == nullptr || at->role != vnode_role::owner || at->whole() || !at->lost.empty())
      continue;
    if (at->state == vnode_state::filling)
      refill_.set_copying(*at, std::nullopt, answer); // The source of its copy is gone.
    vnodes_.complete(*at, vnodes_.ring().since_of(id.partition));
    clock_.note_nothing_announced();
  }
  commit_.write_now(answer);
}

void shard::drop(const protocol::drop_task& task, const answer_fn& answer) {
  auto* at = vnodes_.get(task.vnode);
  if (at == nullptr || at->role != vnode_role::temporary || !task.covered.covers(at->node.clock()))
    return; // It may have learned something since the task was planned.
  commit_.write_now(answer);
  reads_.answer_reads(answer);
  pages_.forget_ahead(task.vnode);
  vnodes_.drop(*at, task.early);
  commit_.write_now(answer);
}

result<uint64_t> shard::count_keys(vnode_id id) {
  CREMA_TRY(auto* at, vnodes_.find_whole(id));
  uint64_t keys = 0;
  auto now_ms = env_->wall_ms();
  auto lww = at->node.rule() == conflict_rule::lww;
  auto scanned = commit_.store().scan(at->node.id(), {}, [&](std::string_view, std::string_view object) {
    if (lww) {
      auto x = protocol::decode_lww(object);
      keys += x && !x->tombstone && !protocol::expired(x->expires_at, now_ms) ? 1 : 0;
    } else if (at->node.rule() == conflict_rule::crdt) {
      keys += protocol::convergent::visible_until(object, now_ms) ? 1 : 0;
    } else {
      auto x = protocol::decode_siblings(object);
      keys += x && any_of(x->siblings, [&](const auto& s) { return !protocol::expired(s.expires_at, now_ms); }) ? 1 : 0;
    }
    return true;
  });
  CREMA_CHECK(to_result(scanned));
  return keys;
}

storage::status shard::close() {
  tell_partitions([](own_partitions& x) { x.close(); });
  for (auto& [id, at] : vnodes_.all())
    if (at.unsaved > 0)
      commit_.batch().save_clock(at.node.id(), at.node.clock());
  if (commit_.batch().operations() > 0) {
    auto written = commit_.objects().write();
    if (!written.ok())
      return written;
  }
  if (planted(bug::stop_unsynced))
    return {};
  return commit_.store().sync();
}

std::map<std::string, uint64_t> shard::counters() const {
  std::map<std::string, uint64_t> all{{"refused", parts_.refused}};
  auto count = [&all](const auto&... parts) { (parts.count(all), ...); };
  count(commit_, vnodes_, reads_, pages_, refill_, scrub_, tombstones_, pruner_);
  for (const auto& rules : rules_)
    rules->count(all);
  return all;
}

} // namespace crema
