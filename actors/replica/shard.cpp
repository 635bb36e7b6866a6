#include "actors/replica/shard.hpp"

#include "actors/modes/factory.hpp"
#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;

shard::shard(env_ptr env, std::shared_ptr<storage::store> store, replica_id self, size_t index, size_t count,
             const std::vector<std::pair<vnode_id, dot_clock>>& clocks, uint64_t directory)
    : env_(std::move(env)), store_(std::move(store)), self_(self), index_(index), count_(count), directory_(directory),
      ring_(env_->first_ring),
      objects_(store_, (size_t{env_->config.storage.object_cache_mb.value_or(32)} << 20) / count_),
      batch_(objects_.batch()) {
  auto persisted = [this](const std::string& name) -> std::optional<timestamp> {
    auto stored = store_->get_meta(name).object;
    protocol::byte_reader in{stored ? std::string_view{*stored} : std::string_view{}};
    auto time = in.u64();
    return stored && in.finished() ? std::optional{time} : std::nullopt;
  };
  for (size_t i = 0; i < shards_max; ++i) { // However many there were.
    stored_time_ = std::max(stored_time_, persisted(fmt::format("stored-time/{}", i)).value_or(0));
    auto bound = persisted(fmt::format("time/{}", i));
    if (!bound)
      continue;
    // A wall clock that was set back while we were down must not give an older time than before.
    if (clock_.observe(*bound, to_micros(*bound)))
      time_bound_ = std::max(time_bound_, *bound);
    keeps_time_ = !env_->restored || ring_->members.size() == 1; // A backup does not know what was announced later.
  }
  if (env_->restored) {
    auto above = std::max(clock_.latest(), from_micros(env_->wall_micros())) + 2 * from_micros(time_reserve_micros);
    clock_.observe(above, to_micros(above));
  }
  times_ = protocol::applied_times{std::max(clock_.latest(), stored_time_)}; // Whatever is stored may be as new.
  for (auto mode : protocol::bucket_modes)
    rules_[static_cast<size_t>(mode)] = make_partition_rules(mode, shard_room{*this});
  load(clocks);
}

/// Null: no such bucket.
partition_rules* shard::rules_of(bucket_id id) const {
  const auto* bucket = ring_->find_bucket(id);
  return bucket != nullptr ? rules_[static_cast<size_t>(bucket->mode)].get() : nullptr;
}

own_partitions* shard::partitions_of(const protocol::bucket& bucket) const {
  return rules_[static_cast<size_t>(bucket.mode)]->partitions();
}

shard::held* shard::find(vnode_id id, std::string& why) {
  auto found = vnodes_.find(id);
  if (found != vnodes_.end())
    return &found->second;
  const auto* bucket = ring_->find_bucket(id.bucket);
  if (bucket == nullptr || id.partition >= ring_->partitions() || id.partition % count_ != index_) {
    why = fmt::format("{} has no bucket {} partition {} in this shard", env_->name, id.bucket, id.partition);
    return nullptr;
  }
  why = fmt::format("{} does not own bucket {} partition {}", env_->name, bucket->name, id.partition);
  return nullptr;
}

shard::held* shard::find(const replica_op& op, std::string& why) {
  auto* at = find(op.vnode(), why);
  if (at != nullptr && (at->role == protocol::vnode_role::temporary) != op.fallback) {
    why = fmt::format("{} {} bucket {} partition {}", env_->name, op.fallback ? "owns" : "does not own", op.bucket,
                      op.partition);
    return nullptr;
  }
  if (at != nullptr || !op.fallback || ring_->find_bucket(op.bucket) == nullptr ||
      op.partition >= ring_->partitions() || op.partition % count_ != index_)
    return at;
  why.clear();
  return op.writes() ? &stand_in(op.vnode()) : nullptr;
}

/// A temporary vnode.
shard::held& shard::stand_in(vnode_id id) {
  auto record = new_record(id);
  record.role = protocol::vnode_role::temporary;
  record.state = protocol::vnode_state::complete;
  auto& at = hold(id, record, {});
  save_record(at);
  return at;
}

void shard::refuse(size_t source, const replica_op& op, errc why, std::string text, const answer_fn& answer) {
  ++refused_;
  replica_answer a;
  a.request = op.request;
  a.status = why;
  a.time = clock_.latest() + 1;
  a.data = std::move(text);
  answer(source, std::move(a));
}

void shard::handle(size_t source, replica_op op, const answer_fn& answer) {
  auto* rules = rules_of(op.bucket);
  held* at = nullptr;
  if (rules == nullptr || rules->partitions() == nullptr) {
    std::string why;
    at = find(op, why);
    if (!why.empty())
      return refuse(source, op, errc::not_owner, std::move(why), answer);
    if (at == nullptr)
      return answer_nothing(source, op, answer);
  }
  rules->handle(source, op, at, answer);
  if (!waiting_ && batch_.bytes() > batch_bytes_max()) {
    auto written = write_or_wait(answer);
    if (!written.ok())
      failed_early_ = written.error;
  }
}

void shard::note_dots(held& at, uint64_t count) {
  at.unsaved += count;
  at.changed = at.changed || count > 0;
  if (at.unsaved < clock_save_every())
    return;
  batch_.save_clock(at.node.id(), at.node.clock());
  at.unsaved = 0;
}

storage::status shard::write_batch(const answer_fn& answer) {
  assert(!waiting_);
  collect();
  if (!failed_early_.empty())
    return {failed_early_};
  if (batch_.operations() > 0)
    return on_written(objects_.write(), answer);
  answer_writes(answer);
  return {};
}

/// Writes what is collected, so that the store can be read. An error is kept for flush().
void shard::write_now(const answer_fn& answer) {
  auto written = write_batch(answer);
  if (!written.ok())
    failed_early_ = written.error;
}

std::optional<shard::failure> shard::write_through(bucket_id bucket, const answer_fn& answer) {
  write_now(answer);
  if (failed_early_.empty() && ring_->find_bucket(bucket)->durability == durability::fsync)
    failed_early_ = store_->sync().error;
  return failed_to_write();
}

std::optional<shard::failure> shard::failed_to_write() const {
  return failed_early_.empty() ? std::nullopt : std::optional{failure{errc::storage_failure, failed_early_}};
}

storage::status shard::write_or_wait(const answer_fn& answer) {
  collect();
  if (!wake_ || !failed_early_.empty() || batch_.operations() == 0)
    return write_batch(answer);
  auto written = objects_.try_write();
  if (written)
    return on_written(std::move(*written), answer);
  begin_to_wait(answer);
  return {};
}

bool shard::make_room(const answer_fn& answer) {
  if (waiting_ || !wake_ || !failed_early_.empty())
    return !waiting_;
  collect();
  auto wrote = batch_.operations() > 0;
  auto written = objects_.try_write();
  if (!written) {
    begin_to_wait(answer);
    return false;
  }
  if (wrote)
    written = on_written(std::move(*written), answer);
  if (!written->ok())
    failed_early_ = written->error;
  return true;
}

void shard::begin_to_wait(const answer_fn& answer) {
  waiting_ = true;
  for (const auto& [place, d] : objects_.logged())
    unwritten_[place].add(d);
  if (planted(bug::waiting_acknowledged))
    answer_writes(answer);
  objects_.write_later(wake_);
}

storage::status shard::on_room(storage::status written, const answer_fn& answer) {
  waiting_ = false;
  unwritten_.clear();
  auto wrote = batch_.operations() > 0;
  auto done = objects_.finish(std::move(written));
  return wrote ? on_written(std::move(done), answer) : done;
}

bool shard::reads_first(const replica_op& op) const {
  const auto* rules = batch_.operations() > 0 ? rules_of(op.bucket) : nullptr;
  return rules != nullptr && rules->reads_first(op);
}

bool shard::answer_at_once(size_t source, const replica_op& op, const answer_fn& answer) {
  auto* rules = rules_of(op.bucket);
  return rules != nullptr && rules->answer_at_once(source, op, answer);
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
  objects_.prefetch(keys);
}

bool shard::may_take_long(const replica_op& op) const {
  const auto* rules = rules_of(op.bucket);
  return rules != nullptr && rules->may_take_long(op);
}

storage::status shard::on_written(storage::status written, const answer_fn& answer) {
  if (!written.ok() && !planted(bug::write_error_ignored))
    return written;
  ++batches_;
  answer_writes(answer);
  return {};
}

void shard::answer_writes(const answer_fn& answer) {
  for (auto& rules : rules_)
    rules->on_written();
  for (auto& w : writes_) {
    auto given = w.answer.what == replica_answer::kind::given;
    if (w.fsync) {
      replica_answer later;
      later.request = w.answer.request;
      later.what = replica_answer::kind::written;
      later.time = given ? 0 : w.answer.time;
      synced_.push_back({w.source, std::move(later), true});
    }
    if (given || !w.fsync) {
      w.answer.durable = !w.fsync;
      answer(w.source, std::move(w.answer));
    }
  }
  writes_.clear();
}

storage::status shard::flush(const answer_fn& answer) {
  if (planted(bug::read_before_write))
    answer_reads(answer);
  auto written = waiting_ ? storage::status{} : write_or_wait(answer);
  if (!written.ok())
    return written;
  answer_reads(answer);
  tell_partitions([&answer](own_partitions& x) { x.answer(answer); });
  return {};
}

void shard::begin_sync(const std::function<void(storage::status)>& done) {
  syncing_ = std::exchange(synced_, {});
  probes_disk_ = false;
  tell_partitions([](own_partitions& x) { x.on_sync(); });
  if (ring_->roles.empty())
    return store_->sync_later(done);
  auto since = env_->own_time();
  env_->leases->begin_sync(since);
  store_->sync_later([env = env_, since, done](storage::status synced) {
    env->leases->end_sync(since, env->own_time()); // On the store's thread: a shard that is busy is no disk that hangs.
    done(std::move(synced));
  });
}

void shard::on_synced(const answer_fn& answer) {
  ++syncs_;
  for (auto& w : *syncing_)
    answer(w.source, std::move(w.answer));
  syncing_.reset();
  tell_partitions([](own_partitions& x) { x.on_disk(); });
}

void shard::note_everywhere(vnode_id vnode, const dot_clock& writes) {
  if (auto found = vnodes_.find(vnode); found != vnodes_.end())
    found->second.everywhere.join(writes);
  env_->settled->note_everywhere(vnode, writes);
}

std::optional<shard::failure> shard::count_keys(vnode_id id, uint64_t& keys) {
  std::string why;
  auto* at = find(id, why);
  if (at == nullptr)
    return failure{errc::not_owner, why};
  auto now_ms = env_->wall_ms();
  auto lww = at->node.rule() == conflict_rule::lww;
  auto scanned = store_->scan(at->node.id(), {}, [&](std::string_view, std::string_view object) {
    if (lww) {
      auto x = protocol::decode_lww(object);
      keys += x && !x->tombstone && !protocol::expired(x->expires_at, now_ms) ? 1 : 0;
    } else {
      auto x = protocol::decode_siblings(object);
      keys += x && std::any_of(x->siblings.begin(), x->siblings.end(),
                               [&](const auto& s) { return !protocol::expired(s.expires_at, now_ms); })
                  ? 1
                  : 0;
    }
    return true;
  });
  if (!scanned.ok())
    return failure{errc::storage_failure, scanned.error};
  return {};
}

storage::status shard::close() {
  for (auto& [id, at] : vnodes_)
    if (at.unsaved > 0)
      batch_.save_clock(at.node.id(), at.node.clock());
  if (batch_.operations() > 0) {
    auto written = objects_.write();
    if (!written.ok())
      return written;
  }
  if (planted(bug::stop_unsynced))
    return {};
  return store_->sync();
}

std::map<std::string, uint64_t> shard::counters() const {
  uint64_t temporary = 0;
  uint64_t temporary_bytes = 0;
  uint64_t temporary_dots = 0;
  for (const auto& [id, at] : vnodes_) {
    if (at.role != protocol::vnode_role::temporary)
      continue;
    ++temporary;
    temporary_bytes += at.bytes;
    temporary_dots += at.node.clock().size();
  }
  std::map<std::string, uint64_t> all{{"reads", reads_done_},
                                      {"refused", refused_},
                                      {"batches", batches_},
                                      {"fsyncs", syncs_},
                                      {"pages_given", pages_},
                                      {"dots_caught_up", dots_caught_up_},
                                      {"vnodes_refilled", filled_},
                                      {"refills_resumed", resumed_},
                                      {"log_entries_trimmed", trimmed_},
                                      {"keys_cleaned", cleaned_},
                                      {"dots_closed", closed_},
                                      {"scrub_restored", keys_restored_},
                                      {"hints_handed_over", dropped_},
                                      {"hints_dropped_early", dropped_early_},
                                      {"hint_vnodes", temporary},
                                      {"hint_bytes", temporary_bytes},
                                      {"hint_writes", temporary_dots},
                                      {"vnodes", vnodes_.size()},
                                      {"cache_hits", objects_.hits()},
                                      {"cache_misses", objects_.misses()},
                                      {"reads_vouched", vouched_},
                                      {"cache_bytes", objects_.cached_bytes()}};
  for (const auto& rules : rules_)
    rules->count(all);
  return all;
}

} // namespace crema
