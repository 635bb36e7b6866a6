// How the vnodes of a shard follow the records on disk and the ring.
#include "actors/replica/partition_rules.hpp"
#include "actors/replica/vnode_table.hpp"
#include "base/tunable.hpp"
#include "protocol/planted.hpp"
#include "protocol/sync/vnode_turns.hpp"
#include "storage/keys.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;
using protocol::vnode_role;
using protocol::vnode_state;

void vnode_table::load(const std::vector<std::pair<vnode_id, dot_clock>>& clocks, const partitions_fn& partitions_of) {
  auto loaded = commit_.store().load_records();
  if (!loaded.what.ok())
    commit_.fail(loaded.what.error);
  std::map<vnode_id, protocol::vnode_record> records;
  for (const auto& [id, bytes] : loaded.records) {
    auto record = protocol::decode_vnode_record(bytes);
    if (!record)
      commit_.fail(fmt::format("the record of bucket {} partition {} does not decode", id.bucket, id.partition));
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
  for (auto& [id, record] : records) {
    if (id.partition >= ring_->partitions() || id.partition % count_ != index_)
      continue;
    if (ring_->find_bucket(id.bucket) == nullptr) {
      if (record.role != vnode_role::none)
        drop_for_good(id, record.counter);
      continue;
    }
    if (auto* own = partitions_of(*ring_->find_bucket(id.bucket))) {
      auto is_salvaged = salvages(id, record.losses.records);
      if (is_salvaged) {
        record.losses.records = {};
        commit_.batch().save_record(id, protocol::encode(record));
      }
      if (record.role != vnode_role::none)
        own->load(id, record, clock_of(id), is_salvaged);
      continue;
    }
    if (record.role == vnode_role::none) {
      dropped_counters_[id] = record.self == self_ ? record.counter : 0;
      continue;
    }
    auto& at = hold(id, record, clock_of(record.place_of(id)));
    if (record.role == vnode_role::temporary) {
      if (!record.losses.empty())
        take_losses(at, record.losses);
      count_held(at);
      continue;
    }
    take_up_copy(at, record);
    // A backup lacks what was acknowledged since, and may hold what has been removed for good.
    if (env_->restored && record.self != self_ && at.whole() && !planted(bug::backup_trusted)) {
      at.state = vnode_state::unsure;
      at.after_crash = false;
    } else if (record.self != self_ && at.state == vnode_state::complete && may_lack_what_all_have(at.id)) {
      at.state = vnode_state::catching_up;
      at.had_doubts = std::exchange(at.after_crash, true);
      at.self_contained = at.node.clock();
    }
    if (!record.losses.empty())
      take_losses(at, record.losses);
    else if (record.copying != at.copying || at.state != record.state)
      save_record(at);
  }
  for (const auto& [place, clock] : clocks) { // Of a vnode whose record was lost, or never written.
    auto id = vnode_at(place);
    if (id.partition >= ring_->partitions() || id.partition % count_ != index_ || records.contains(id))
      continue;
    if (const auto* bucket = ring_->find_bucket(id.bucket); bucket == nullptr)
      drop_for_good(id, clock.highest(self_));
    else if (partitions_of(*bucket) != nullptr)
      continue;
    else if (place == id) // If it is not ours any more, by a ring that came just before the end, it is handed over.
      hold(id, {}, clock_of(id));
  }
}

/// After a crash of the machine. Sessions count on what every owner has acknowledged, whether it was on disk or not.
bool vnode_table::may_lack_what_all_have(vnode_id id) const {
  const auto& bucket = *ring_->find_bucket(id.bucket);
  return bucket.has_sessions() && bucket.durability == durability::interval && !planted(bug::crash_forgotten);
}

/// A process that is gone began a copy. It is of use where one is needed in any case, and as far as its parts are known
/// to be there.
void vnode_table::take_up_copy(held_vnode& at, const protocol::vnode_record& record) {
  if (!record.copying)
    return;
  if (at.state == vnode_state::filling && record.self == self_)
    at.progress = decode_copy_progress(record.copied);
  at.copying = at.progress.has_value();
  if (!at.copying)
    commit_.batch().drop_vnode(other_place(at.node.id()));
}

/// A vnode of a bucket that was dropped.
void vnode_table::drop_for_good(vnode_id id, uint64_t counter) {
  if (ring_->epoch == 1) // The file lacks the bucket; it may be a mistake.
    return;
  protocol::vnode_record record;
  record.role = vnode_role::none;
  record.self = self_;
  record.counter = counter;
  if (!planted(bug::dropped_kept))
    commit_.batch().drop_vnode(id);
  commit_.batch().drop_vnode(other_place(id));
  commit_.batch().drop_objects(storage::place_of_pages(id)); // The bucket may have been a strong one.
  commit_.batch().save_record(id, protocol::encode(record));
}

std::vector<vnode_id> vnode_table::adopt_ring(protocol::ring_ptr ring) {
  ring_ = std::move(ring);
  std::vector<vnode_id> dropped;
  for (auto i = vnodes_.begin(); i != vnodes_.end();) {
    const auto& at = i->second;
    if (ring_->find_bucket(at.id.bucket) != nullptr) {
      ++i;
      continue;
    }
    dropped.push_back(at.id);
    drop_for_good(at.id, at.node.counter());
    gone_.push_back(at.id);
    i = vnodes_.erase(i);
  }
  return dropped;
}

void vnode_table::take_roles(const partitions_fn& partitions_of) {
  for (const auto& bucket : ring_->buckets) {
    if (partitions_of(bucket) != nullptr)
      continue;
    for (auto p = static_cast<uint32_t>(index_); p < ring_->partitions(); p += static_cast<uint32_t>(count_)) {
      vnode_id id{bucket.id, static_cast<partition_id>(p)};
      auto found = vnodes_.find(id);
      if (ring_->holds(env_->self, id.partition, bucket)) {
        auto is_new = found == vnodes_.end();
        auto& at = is_new ? hold(id, new_record(id), {}) : found->second;
        if (is_new && dropped_counters_.contains(id)) // The store says that it is not here.
          save_record(at);
        if (is_new && !dropped_counters_.contains(id) &&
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
protocol::vnode_record vnode_table::new_record(vnode_id id) const {
  protocol::vnode_record record;
  record.self = self_;
  auto dropped = dropped_counters_.find(id);
  if (dropped != dropped_counters_.end())
    record.counter = dropped->second;
  return record;
}

void vnode_table::become_owner(held_vnode& at) {
  auto state = protocol::state_of_owner(*ring_, env_->self, at.id, at.role, at.state_if_sound(), at.epoch);
  if (!state)
    return;
  at.role = vnode_role::owner;
  at.set_owner_state(*state);
  at.former = at.after_crash = false;
  at.keys.reset();
  at.changed = true;
  save_record(at);
}

/// Whatever it has is kept until all owners have it.
void vnode_table::become_former(held_vnode& at) {
  if (at.copying)
    commit_.batch().drop_vnode(other_place(at.node.id()));
  at.copying = false;
  at.progress.reset();
  at.role = vnode_role::temporary;
  at.state = vnode_state::complete;
  at.former = true;
  at.after_crash = false;
  at.since_ms = env_->wall_ms();
  at.bytes = 0;
  at.keys = std::make_unique<protocol::distinct_counter>();
  at.changed = true;
  if (!at.lost.empty())
    keep_sound_hints(at);
  save_record(at);
}

held_vnode& vnode_table::hold(vnode_id id, const protocol::vnode_record& record, dot_clock clock) {
  auto counter = record.self == self_ && !planted(bug::counter_reset) ? record.counter : 0;
  held_vnode at(id, protocol::vnode{record.place_of(id), ring_->find_bucket(id.bucket)->conflict, self_,
                                    std::move(clock), counter});
  at.role = record.role;
  at.state = record.state;
  at.trimmed = record.trimmed;
  at.former = record.former;
  at.epoch = record.epoch;
  at.remade = record.remade;
  at.after_crash = record.after_crash;
  at.forgotten = record.forgotten;
  at.closed = record.closed;
  auto now_ms = env_->wall_ms();
  at.since_ms = record.since_ms != 0 ? std::min(record.since_ms, now_ms) : now_ms;
  if (at.role == vnode_role::temporary)
    at.keys = std::make_unique<protocol::distinct_counter>();
  at.has_due_entries = true; // Until looked for.
  return vnodes_.insert_or_assign(id, std::move(at)).first->second;
}

/// About what a temporary vnode from before the start holds. Nobody is to wait for it: of many objects some are looked
/// at.
void vnode_table::count_held(held_vnode& at) {
  constexpr protocol::tunable<size_t> looked_at_max{20'000, 1, 8};
  size_t seen = 0;
  auto scanned = commit_.store().scan(at.node.id(), {}, [&](std::string_view key, std::string_view object) {
    at.count_held(key, object.size());
    return ++seen < looked_at_max();
  });
  if (!scanned.ok()) // Whoever needs what cannot be read will say so.
    env_->log->warn("the writes held for bucket {} partition {} cannot be counted: {}", at.id.bucket, at.id.partition,
                    scanned.error);
  if (seen == looked_at_max())
    at.bytes = at.bytes * std::max<uint64_t>(at.node.clock().size(), seen) / seen;
}

} // namespace crema
