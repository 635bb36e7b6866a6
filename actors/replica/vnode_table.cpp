#include "actors/replica/vnode_table.hpp"

#include <fmt/format.h>

#include <cassert>

namespace crema {

using protocol::vnode_role;
using protocol::vnode_state;

held_vnode* vnode_table::get(vnode_id id) { return find_value(vnodes_, id); }

result<held_vnode*> vnode_table::find(vnode_id id) {
  if (auto* at = get(id))
    return at;
  const auto* bucket = ring_->find_bucket(id.bucket);
  if (bucket == nullptr || id.partition >= ring_->partitions() || !has_partition(id.partition))
    return fail(errc::not_owner,
                fmt::format("{} has no bucket {} partition {} in this shard", env_->name, id.bucket, id.partition));
  return fail(errc::not_owner,
              fmt::format("{} does not own bucket {} partition {}", env_->name, bucket->name, id.partition));
}

result<held_vnode*> vnode_table::find(const replica_op& op) {
  auto at = find(op.vnode());
  if (at && ((*at)->role == vnode_role::temporary) != op.fallback)
    return fail(errc::not_owner, fmt::format("{} {} bucket {} partition {}", env_->name,
                                             op.fallback ? "owns" : "does not own", op.bucket, op.partition));
  if (at || !op.fallback || ring_->find_bucket(op.bucket) == nullptr || op.partition >= ring_->partitions() ||
      !has_partition(op.partition))
    return at;
  return op.writes() ? &stand_in(op.vnode()) : nullptr;
}

result<held_vnode*> vnode_table::find_whole(vnode_id id) {
  CREMA_TRY(auto* at, find(id));
  if (!at->whole())
    return fail(errc::incomplete, fmt::format("{} is being filled", env_->name));
  return at;
}

result<held_vnode*> vnode_table::complete_owner(vnode_id id) {
  CREMA_TRY(auto* at, find(id));
  if (at->role != vnode_role::owner || at->state != vnode_state::complete)
    return fail(errc::incomplete, fmt::format("{} is being filled", env_->name));
  return at;
}

/// A temporary vnode.
held_vnode& vnode_table::stand_in(vnode_id id) {
  auto record = new_record(id);
  record.role = protocol::vnode_role::temporary;
  record.state = protocol::vnode_state::complete;
  auto& at = hold(id, record, {});
  save_record(at);
  return at;
}

void vnode_table::save_record(const held_vnode& at) {
  commit_.batch().save_record(at.id, protocol::encode({at.role,
                                                       at.state_if_sound(),
                                                       self_,
                                                       at.node.counter(),
                                                       at.node.id() != at.id,
                                                       at.copying,
                                                       at.trimmed,
                                                       at.role == vnode_role::temporary ? at.since_ms : 0,
                                                       at.former,
                                                       at.epoch,
                                                       at.progress ? encode(*at.progress) : std::string{},
                                                       at.remade,
                                                       at.after_crash,
                                                       {at.lost, {}, false, at.remnants},
                                                       at.forgotten,
                                                       keeps_changes(at.id) ? at.closed : protocol::dot_clock{}}));
}

void vnode_table::note_dots(held_vnode& at, uint64_t count) {
  at.unsaved += count;
  at.changed = at.changed || count > 0;
  if (at.unsaved < clock_save_every())
    return;
  commit_.batch().save_clock(at.node.id(), at.node.clock());
  at.unsaved = 0;
}

void vnode_table::complete(held_vnode& at, uint64_t epoch) {
  at.state = vnode_state::complete;
  at.epoch = epoch;
  at.changed = true;
  report_lost_writes(at);
  save_record(at);
}

bool vnode_table::resolve_doubts() {
  auto reports = env_->shared->settled.reports();
  auto has_doubts = false;
  for (auto& [id, at] : vnodes_) {
    if (at.after_crash && at.state == vnode_state::complete &&
        reports->level({*ring_, env_->self, id, at.node.clock()}) != 0) {
      at.after_crash = false;
      save_record(at);
    }
    has_doubts = has_doubts || at.after_crash;
  }
  return has_doubts;
}

void vnode_table::drop(held_vnode& at, bool early) {
  assert(at.role == vnode_role::temporary);
  auto id = at.id;
  at.role = vnode_role::none;
  commit_.batch().drop_vnode(at.node.id());
  save_record(at);
  dropped_counters_[id] = at.node.counter();
  ++(early ? dropped_early_ : dropped_);
  vnodes_.erase(id);
  gone_.push_back(id);
}

void vnode_table::count(std::map<std::string, uint64_t>& counters) const {
  uint64_t temporary = 0, bytes = 0, dots = 0;
  for (const auto& [id, at] : vnodes_)
    if (at.role == vnode_role::temporary) {
      ++temporary;
      bytes += at.bytes;
      dots += at.node.clock().size();
    }
  counters.insert({{"hints_handed_over", dropped_},
                   {"hints_dropped_early", dropped_early_},
                   {"hint_vnodes", temporary},
                   {"hint_bytes", bytes},
                   {"hint_writes", dots},
                   {"vnodes", vnodes_.size()}});
}

} // namespace crema
