#include "actors/replica/tombstone_gc.hpp"

#include "protocol/planted.hpp"
#include "protocol/sync/log_trim.hpp"

#include <algorithm>
#include <cassert>
#include <set>
#include <utility>

namespace crema {

using protocol::dot_clock;
using protocol::vnode_role;
using protocol::vnode_state;

namespace {

/// A register may be erased only up to the horizon, and only if the clock remembers its write.
bool may_erase(const held_vnode& at, std::string_view stored, timestamp horizon) {
  auto x = at.node.rule() == conflict_rule::lww ? protocol::decode_lww(stored) : std::nullopt;
  return at.role == vnode_role::owner && at.whole() && !at.copying &&
         (!x || (x->time <= horizon && at.node.clock().contains(x->id)));
}

} // namespace

bool tombstone_gc::settle(const settlement& what, const answer_fn& answer) {
  auto left = clean_at_once(); // Requests wait meanwhile.
  auto closed_before = due_entries_removed_;
  for (size_t i = 0; i < what.tasks.size(); ++i) {
    const auto& task = what.tasks[(i + settlements_) % what.tasks.size()]; // Each comes first once.
    auto* found = vnodes_.get(task.vnode);
    if (found == nullptr || found->role != vnode_role::owner || !found->whole())
      continue;
    if (task.by_all && vnodes_.ring().find_bucket(task.vnode.bucket)->has_sessions())
      found->everywhere.join(task.stable);
    if (!task.stable.empty())
      trim(*found, task.stable);
    // Not beside a copy: it may hold what lost to a tombstone that would go here.
    auto& pasts_due = found->pasts_due;
    pasts_due -= pasts_due > 1 ? 1 : 0;
    if ((found->has_due_entries || pasts_due == 1) && left > 0 && !found->copying)
      left -= clean(*found, task, what, left, answer);
  }
  ++settlements_;
  commit_.write_now(answer);
  // Some due entries have to stay, and would be met again.
  return left == 0 && 2 * (due_entries_removed_ - closed_before) >= clean_at_once();
}

bool tombstone_gc::is_first_owner(vnode_id id) const {
  const auto& ring = vnodes_.ring();
  auto kept = ring.kept.find(id);
  const auto& row = kept != ring.kept.end() ? kept->second : ring.owners[id.partition];
  auto first = std::find_if(row.begin(), row.end(), [&ring](node_id x) { return !ring.is_expelled(x); });
  return first != row.end() && *first == env_->self;
}

void tombstone_gc::trim(held_vnode& at, const dot_clock& stable) {
  auto unneeded = stable;
  if (vnodes_.reports() < at.copied_until) // The copy would have to begin anew, under load again and again.
    unneeded = {};
  else if (vnodes_.keeps_changes(at.id) && env_->shared->disks.own() < protocol::disk_level::low)
    unneeded.meet(at.kept.expired());
  if (unneeded != stable)
    at.trim_later.join(stable);
  auto ranges = protocol::ranges_to_trim(at.node.clock(), at.trimmed, unneeded, env_->trims,
                                         env_->config.sync.log_entries_max / waiting_part);
  if (ranges.empty())
    return;
  auto id = at.node.id();
  commit_.batch().save_clock(id, at.node.clock());
  at.unsaved = 0;
  dot_clock trimmed;
  for (const auto& r : ranges) {
    commit_.batch().trim_log(id, r);
    trimmed.add(r);
  }
  assert(stable.covers(trimmed));
  auto logged = std::max(at.node.clock().size(), at.trimmed.size() + 1) - at.trimmed.size();
  at.log_bytes = at.log_bytes / logged * (logged - std::min<uint64_t>(logged, protocol::count(ranges)));
  at.trimmed.join(trimmed);
  vnodes_.save_record(at);
  trimmed_ += protocol::count(ranges);
}

void tombstone_gc::carry_out(held_vnode& at, const storage::store::due_entry& entry, const protocol::cleanup& what) {
  auto id = at.node.id();
  if (what.erase)
    commit_.batch().erase(id, entry.key);
  else if (what.replace)
    commit_.batch().replace(id, entry.key, *what.replace);
  if (what.settled) {
    commit_.batch().remove_due(id, entry.due, entry.key);
    at.overdue.on_removed(entry);
  }
  for (auto due : what.due_again)
    commit_.batch().add_due(id, due, entry.key);
  cleaned_ += what.erase ? 1 : 0;
  if (what.expired && is_first_owner(at.id))
    ++env_->shared.write().removals.expired.own;
  due_entries_removed_ += what.erase || (what.settled && (what.replace || what.due_again.empty())) ? 1 : 0;
}

/// Requests wait for the cleaning, so the keys of the next entries come from the disk together.
void tombstone_gc::read_ahead(vnode_id id, const std::vector<storage::store::due_entry>& entries, size_t next) {
  constexpr size_t at_once = 32;
  if (next % at_once != 0)
    return;
  std::vector<storage::store::key_ref> keys;
  for (auto i = next; i < std::min(next + at_once, entries.size()); ++i)
    keys.push_back({id, entries[i].key});
  commit_.objects().read_ahead(keys);
}

size_t tombstone_gc::clean(held_vnode& at, const protocol::settle_task& task, const settlement& all,
                           size_t due_entries_max, const answer_fn& answer) {
  commit_.write_now(answer); // The reads below must see every pending write.
  auto id = at.node.id();
  // A sibling that is removed here counts as replaced everywhere, so it waits for amendments that may be on their way.
  auto waits = at.node.rule() == conflict_rule::siblings && !protocol::planted(protocol::bug::renewal_not_awaited);
  auto expired_ms = waits ? task.expired_ms : all.expired_ms;
  auto expired = std::min(expired_ms, to_micros(UINT64_MAX) / 1000) * 1000;
  std::vector<storage::store::due_entry> due_entries;
  auto only_pasts = !at.has_due_entries; // They stay until they are settled, whatever time it is.
  auto until = only_pasts ? all.settled : std::max({task.horizon, from_micros(expired), all.settled});
  at.next_due = 0;
  auto scanned = commit_.store().scan_due_entries(id, UINT64_MAX, [&](timestamp due, std::string_view key) {
    if (due > until)
      at.next_due = due;
    else
      due_entries.push_back({due, std::string{key}});
    return due <= until && due_entries.size() < due_entries_max;
  });
  if (!scanned.ok()) {
    commit_.fail(scanned.error);
    return due_entries.size();
  }
  auto pasts = only_pasts && std::exchange(at.next_due, 0) != 0;
  auto others = due_entries.size() == due_entries_max || at.next_due != 0; // Than those of pasts.
  std::set<std::string_view> touched;                                      // By what is not written yet.
  constexpr size_t convergent_bytes_max = size_t{4} << 20;                 // Each of their members takes time.
  size_t convergent_bytes = 0;
  // A removal waits for this work, so keys that another owner has yet to purge must not use up the turn.
  constexpr size_t fruitless_max = 16;
  auto yields = absent_ == protocol::absence::expelled && at.node.rule() == conflict_rule::crdt;
  auto removed_before = due_entries_removed_;
  size_t looked = 0;
  for (const auto& g : due_entries) {
    if (yields && looked++ == fruitless_max && due_entries_removed_ == removed_before && g.due != 0) {
      commit_.write_now(answer);
      return fruitless_max;
    }
    if (convergent_bytes > convergent_bytes_max) {
      others = true;
      break;
    }
    if (!touched.insert(g.key).second) {
      commit_.write_now(answer);
      touched = {g.key};
    }
    read_ahead(id, due_entries, static_cast<size_t>(&g - due_entries.data()));
    auto stored = commit_.read_for_upkeep(at.node, g.key);
    if (!stored.what.ok()) {
      commit_.fail(stored.what.error);
      return due_entries.size();
    }
    auto is_convergent = at.node.rule() == conflict_rule::crdt;
    convergent_bytes += is_convergent && stored.object ? stored.object->size() : 0;
    protocol::cleanup what;
    what.settled = !stored.object;
    if (stored.object && is_convergent)
      what =
          clean_convergent(at, g, *stored.object, {task.horizon, all.settled, task.expired_ms, all.expired_ms}, answer);
    else if (stored.object)
      what = at.node.clean(*stored.object, g.due, task.horizon, expired_ms, all.settled);
    constexpr size_t large_bytes = 4 << 10;
    if (!what.erase && what.replace && what.replace->size() >= large_bytes &&
        env_->shared->disks.own() >= protocol::disk_level::full)
      what = {}; // Writing the value again would take more room than it frees.
    assert(!what.erase || may_erase(at, *stored.object, task.horizon));
    carry_out(at, g, what);
    others |= !what.due_again.empty();
    (what.past_stays ? pasts : others) |= !what.settled;
    commit_.write_if_large(answer);
  }
  commit_.write_now(answer);
  at.has_due_entries = others;
  at.pasts_due = pasts ? held_vnode::pasts_rest : 0;
  at.changed = at.changed || !(others || pasts);
  return std::min(due_entries_max, due_entries.size() + convergent_bytes * clean_at_once() / convergent_bytes_max);
}

void tombstone_gc::close_gaps(const protocol::closing_task& task, const answer_fn& answer) {
  auto* found = vnodes_.get(task.vnode);
  if (found == nullptr || found->role != vnode_role::owner || found->state != vnode_state::complete || found->copying)
    return;
  auto& at = *found;
  noting_sink sink{commit_.batch(), at};
  auto closed = at.node.close(task.lost, sink);
  vnodes_.note_dots(at, closed);
  closed_ += closed;
  if (closed > 0)
    vnodes_.save_record(at);
  commit_.write_now(answer);
  if (closed > 0)
    env_->log->info(
        "bucket {} partition {}: {} writes were lost with the only disks that had them; no longer waited for",
        at.id.bucket, at.id.partition, closed);
}

} // namespace crema
