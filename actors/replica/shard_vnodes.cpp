// Which vnodes a shard has, in which roles and states, and what of that is kept on disk.
#include "actors/replica/shard.hpp"

#include "base/tunable.hpp"
#include "protocol/planted.hpp"
#include "protocol/sync/vnode_turns.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;
using protocol::vnode_role;
using protocol::vnode_state;

void shard::load(const std::vector<std::pair<vnode_id, dot_clock>>& clocks) {
  auto loaded = store_->load_records();
  if (!loaded.what.ok())
    failed_early_ = loaded.what.error;
  std::map<vnode_id, protocol::vnode_record> records;
  for (const auto& [id, bytes] : loaded.records) {
    auto record = protocol::decode_vnode_record(bytes);
    if (!record)
      failed_early_ = fmt::format("the record of bucket {} partition {} does not decode", id.bucket, id.partition);
    else
      records.emplace(id, std::move(*record));
  }
  std::map<vnode_id, const dot_clock*> known;
  for (const auto& [id, clock] : clocks)
    known.emplace(id, &clock);
  auto clock_of = [&](vnode_id id) {
    auto found = known.find(id);
    return found == known.end() || planted(bug::counter_reset) ? dot_clock{} : *found->second;
  };
  for (const auto& [id, record] : records) {
    if (id.partition >= ring_->partitions() || id.partition % count_ != index_)
      continue;
    if (ring_->find_bucket(id.bucket) == nullptr) {
      if (record.role != vnode_role::none)
        drop_for_good(id, record.counter);
      continue;
    }
    if (auto* own = partitions_of(*ring_->find_bucket(id.bucket))) {
      if (record.role != vnode_role::none)
        own->load(id, record, clock_of(id));
      continue;
    }
    if (record.role == vnode_role::none) {
      dropped_counters_[id] = record.self == self_ ? record.counter : 0;
      continue;
    }
    auto& at = hold(id, record, clock_of(record.place_of(id)));
    if (record.role == vnode_role::temporary) {
      count_held(at);
      continue;
    }
    take_up_copy(at, record);
    // A backup lacks what was acknowledged since, and may hold what has been removed for good.
    if (env_->restored && record.self != self_ && at.whole() && !planted(bug::backup_trusted))
      at.state = vnode_state::unsure;
    else if (record.self != self_ && at.state == vnode_state::complete && may_lack_what_all_have(at.id)) {
      at.state = vnode_state::catching_up;
      at.after_crash = true;
    }
    if (record.copying != at.copying || at.state != record.state)
      save_record(at);
  }
  for (const auto& [place, clock] : clocks) { // Of a vnode whose record was lost, or never written.
    auto id = vnode_at(place);
    if (id.partition >= ring_->partitions() || id.partition % count_ != index_ || records.count(id) > 0)
      continue;
    if (const auto* bucket = ring_->find_bucket(id.bucket); bucket == nullptr)
      drop_for_good(id, clock.highest(self_));
    else if (partitions_of(*bucket) != nullptr)
      continue;
    else if (place == id) // If it is not ours any more, by a ring that came just before the end, it is handed over.
      hold(id, {}, clock_of(id));
  }
  take_roles();
  write_now({});
}

/// After a crash of the machine. Sessions count on what every owner has acknowledged, whether it was on disk or not.
bool shard::may_lack_what_all_have(vnode_id id) const {
  const auto& bucket = *ring_->find_bucket(id.bucket);
  return bucket.has_sessions() && bucket.durability == durability::interval && !planted(bug::crash_forgotten);
}

/// A process that is gone began a copy. It is of use where one is needed in any case, and as far as its parts are known
/// to be there.
void shard::take_up_copy(held& at, const protocol::vnode_record& record) {
  if (!record.copying)
    return;
  if (at.state == vnode_state::filling && record.self == self_)
    at.progress = decode_copy_progress(record.copied);
  at.copying = at.progress.has_value();
  if (!at.copying)
    batch_.drop_vnode(other_place(at.node.id()));
}

/// A vnode of a bucket that was dropped.
void shard::drop_for_good(vnode_id id, uint64_t counter) {
  if (ring_->epoch == 1) // The file lacks the bucket; it may be a mistake.
    return;
  protocol::vnode_record record;
  record.role = vnode_role::none;
  record.self = self_;
  record.counter = counter;
  if (!planted(bug::dropped_kept))
    batch_.drop_vnode(id);
  batch_.drop_vnode(other_place(id));
  batch_.save_record(id, protocol::encode(record));
}

/// What the ring says of who owns what.
void shard::take_roles() {
  for (auto i = vnodes_.begin(); i != vnodes_.end();) {
    const auto& at = i->second;
    if (ring_->find_bucket(at.id.bucket) != nullptr) {
      ++i;
      continue;
    }
    forget_ahead(at.id);
    drop_for_good(at.id, at.node.counter());
    gone_.push_back(at.id);
    i = vnodes_.erase(i);
  }
  tell_partitions([](own_partitions& x) { x.on_ring(); });
  env_->leases->take(index_, ring_->epoch);
  for (const auto& bucket : ring_->buckets) {
    if (partitions_of(bucket) != nullptr)
      continue;
    for (auto p = static_cast<uint32_t>(index_); p < ring_->partitions(); p += static_cast<uint32_t>(count_)) {
      vnode_id id{bucket.id, static_cast<partition_id>(p)};
      auto found = vnodes_.find(id);
      if (ring_->holds(env_->self, id.partition, bucket)) {
        auto is_new = found == vnodes_.end();
        auto& at = is_new ? hold(id, new_record(id), {}) : found->second;
        if (is_new && dropped_counters_.count(id) > 0) // The store says that it is not here.
          save_record(at);
        if (is_new && dropped_counters_.count(id) == 0 &&
            protocol::begins_complete(*ring_, env_->self, directory_, bucket, id.partition)) {
          at.state = vnode_state::complete;
          at.epoch = ring_->since_of(id.partition);
          save_record(at);
        }
        become_owner(at);
      } else if (found != vnodes_.end() && found->second.role == vnode_role::owner) {
        become_former(found->second);
      }
    }
  }
}

/// What a vnode that is not here begins with: it goes on counting where the last one stopped.
protocol::vnode_record shard::new_record(vnode_id id) const {
  protocol::vnode_record record;
  record.self = self_;
  auto dropped = dropped_counters_.find(id);
  if (dropped != dropped_counters_.end())
    record.counter = dropped->second;
  return record;
}

void shard::become_owner(held& at) {
  auto state = protocol::state_of_owner(*ring_, env_->self, at.id, at.role, at.state, at.epoch);
  if (!state)
    return;
  at.role = vnode_role::owner;
  at.state = *state;
  at.former = false;
  at.keys.reset();
  at.changed = true;
  save_record(at);
}

/// Whatever it has is kept until all owners have it.
void shard::become_former(held& at) {
  if (at.copying)
    batch_.drop_vnode(other_place(at.node.id()));
  at.copying = false;
  at.progress.reset();
  at.role = vnode_role::temporary;
  at.state = vnode_state::complete;
  at.former = true;
  at.since_ms = env_->wall_ms();
  at.bytes = 0;
  at.keys = std::make_unique<protocol::distinct_counter>();
  at.changed = true;
  save_record(at);
}

void shard::on_ring(protocol::ring_ptr ring, const answer_fn& answer) {
  write_now(answer);
  answer_reads(answer); // They were asked for by the ring of before.
  ring_ = std::move(ring);
  take_roles();
  write_now(answer);
}

shard::held& shard::hold(vnode_id id, const protocol::vnode_record& record, dot_clock clock) {
  auto counter = record.self == self_ && !planted(bug::counter_reset) ? record.counter : 0;
  held at(id, protocol::vnode{record.place_of(id), ring_->find_bucket(id.bucket)->conflict, self_, std::move(clock),
                              counter});
  at.role = record.role;
  at.state = record.state;
  at.trimmed = record.trimmed;
  at.former = record.former;
  at.epoch = record.epoch;
  at.remade = record.remade;
  at.after_crash = record.after_crash;
  auto now_ms = env_->wall_ms();
  at.since_ms = record.since_ms != 0 ? std::min(record.since_ms, now_ms) : now_ms;
  if (at.role == vnode_role::temporary)
    at.keys = std::make_unique<protocol::distinct_counter>();
  at.has_graves = true; // Until looked for.
  return vnodes_.insert_or_assign(id, std::move(at)).first->second;
}

/// About what a temporary vnode from before the start holds. Nobody is to wait for it: of many objects some are looked
/// at.
void shard::count_held(held& at) {
  constexpr protocol::tunable<size_t> looked_at_max{20'000, 1, 8};
  size_t seen = 0;
  auto scanned = store_->scan(at.node.id(), {}, [&](std::string_view key, std::string_view object) {
    at.count_held(key, object.size());
    return ++seen < looked_at_max();
  });
  if (!scanned.ok()) // Whoever needs what cannot be read will say so.
    env_->log->warn("the writes held for bucket {} partition {} cannot be counted: {}", at.id.bucket, at.id.partition,
                    scanned.error);
  if (seen == looked_at_max())
    at.bytes = at.bytes * std::max<uint64_t>(at.node.clock().size(), seen) / seen;
}

void shard::save_record(const held& at) {
  batch_.save_record(
      at.id, protocol::encode({at.role, at.state, self_, at.node.counter(), at.node.id() != at.id, at.copying,
                               at.trimmed, at.role == vnode_role::temporary ? at.since_ms : 0, at.former, at.epoch,
                               at.progress ? encode(*at.progress) : std::string{}, at.remade, at.after_crash}));
}

void shard::be_born(const std::vector<vnode_id>& vnodes, const answer_fn& answer) {
  for (auto id : vnodes) {
    auto found = vnodes_.find(id);
    if (found == vnodes_.end() || found->second.role != vnode_role::owner)
      continue;
    auto& at = found->second;
    if (at.state == vnode_state::filling && protocol::is_orphaned(*ring_, id))
      set_copying(at, std::nullopt, answer); // The source of its copy is gone.
    else if (at.state != vnode_state::unsure)
      continue;
    at.state = vnode_state::complete;
    at.epoch = ring_->since_of(id.partition);
    at.changed = true;
    save_record(at);
    keeps_time_ = true; // Nothing has been promised yet.
  }
  write_now(answer);
}

void shard::open(const std::vector<protocol::opening_task>& tasks, const answer_fn& answer) {
  for (const auto& task : tasks) {
    auto found = vnodes_.find(task.vnode);
    if (found == vnodes_.end())
      continue;
    auto& at = found->second;
    if (!protocol::opens(*ring_, task, at.role, at.state, at.node.clock()))
      continue;
    at.state = vnode_state::complete;
    at.after_crash = false;
    at.epoch = task.epoch;
    at.changed = true;
    save_record(at);
  }
  write_now(answer);
}

} // namespace crema
