// What all owners have: logs and tombstones that may go, and temporary vnodes that have served their purpose.
#include "protocol/sync/sync_planner.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema::protocol {

void sync_planner::set_disk_full(bool any_is_full) {
  if (std::exchange(has_full_disk_, any_is_full) != any_is_full && ring_->joint())
    for (const auto& [id, v] : own_)
      dirty_.insert(id);
}

/// An unfilled next owner needs no tombstone. The last pages of its copy erase the keys that the source has collected,
/// or else the copy starts again. Before it is read, it must cover the clock that an owner reports after the copy.
sync_planner::holder_sets sync_planner::split_holders(const own_vnode& v) const {
  if (!ring_->joint())
    return {holders_of(v.note.id), {}};
  auto needs_space = has_full_disk_ || ring_->last_fencing() != 0;
  holder_sets result;
  for (auto holder : holders_of(v.note.id)) {
    if (is_fenced(holder))
      continue;
    const auto* note = holder == self_ ? &v.note : note_of_linked(holder, v.note.id);
    auto is_unfilled = needs_space && !owns(holder, v.note.id) && note != nullptr && !note->gives();
    (is_unfilled ? result.unfilled : result.awaited).push_back(holder);
  }
  return result;
}

bool sync_planner::plan_temporary(const own_vnode& v, sync_plan& out) const {
  uint32_t have = 0;
  uint32_t up_without = 0;
  auto owners = split_holders(v).awaited;
  if (std::none_of(owners.begin(), owners.end(), [&](node_id x) { return owns(x, v.note.id); }))
    owners = holders_of(v.note.id); // Next owners alone do not count, because a new plan may replace them.
  for (auto owner : owners) {
    auto has = has_all(owner, v);
    have += has ? 1 : 0;
    up_without += takes_data(owner) && !has ? 1 : 0;
  }
  if (have == owners.size() || planted(bug::hint_dropped) ||
      (planted(bug::vacated_vnodes_dropped) && ring_->is_vacated(self_)))
    out.drops.push_back({v.note.id, v.note.clock, false});
  else if (v.facts.overdue && up_without == 0 && enough_in_reach(v.note.id, false))
    out.drops.push_back({v.note.id, v.note.clock, true});
  else
    return !v.facts.overdue;
  return false;
}

std::optional<dot_clock> sync_planner::common_to(const std::vector<node_id>& holders, const own_vnode& v) const {
  std::optional<dot_clock> result;
  for (auto holder : holders) {
    const auto* note = holder == self_ ? &v.note : mirrored(holder, v.note.id);
    if (note == nullptr || !note->complete())
      return std::nullopt;
    if (result)
      result->meet(note->clock);
    else
      result = note->clock;
  }
  if (result && v.note.whole()) // This node may have stopped being a holder since its last report.
    result->meet(v.note.clock);
  return result;
}

std::optional<dot_clock> sync_planner::known_to_all_that_are_up(const own_vnode& v) const {
  auto result = v.note.clock;
  for (auto owner : holders_of(v.note.id)) {
    if (!takes_data(owner))
      continue;
    const auto* note = mirrored(owner, v.note.id);
    if (note == nullptr || !note->whole())
      return std::nullopt;
    result.meet(note->clock);
  }
  // Two sides of a partition must not both give up on the other.
  return enough_in_reach(v.note.id, true) ? std::optional{result} : std::nullopt;
}

bool sync_planner::temporary_somewhere(vnode_id vnode) const {
  return std::any_of(peers_.begin(), peers_.end(), [vnode](const auto& p) {
    auto note = p.second.mirror.find(vnode);
    return note != p.second.mirror.end() && note->second.role == vnode_role::temporary;
  });
}

dot_clock sync_planner::known_anywhere(const own_vnode& v) const {
  auto result = v.note.clock;
  for (const auto& [node, p] : peers_) {
    auto note = p.mirror.find(v.note.id);
    if (note != p.mirror.end())
      result.join(note->second.clock);
  }
  return result;
}

absence sync_planner::absent_members() const {
  auto is_paused = ring_->job && ring_->job->paused;
  auto worst = absence::none;
  for (const auto& m : ring_->members)
    if (m.id != self_ && !is_linked(m.id))
      worst = std::max(worst, m.fenced != 0                                 ? absence::fenced
                              : m.state == member_state::gone && !is_paused ? absence::being_removed
                                                                            : absence::indefinite);
  return worst;
}

void sync_planner::plan_settling(own_vnode& v, const std::optional<times>& all, sync_plan& out) const {
  // An owner that is away for so long is given up on: it will be refilled when it is back.
  if (auto rest = v.facts.log_full ? known_to_all_that_are_up(v) : std::nullopt)
    out.settles.push_back({v.note.id, std::move(*rest), v.horizon, false});
  // The clock remembers which siblings were deleted, so their tombstones wait for nobody.
  if (v.facts.has_due_entries && v.note.complete() &&
      ring_->find_bucket(v.note.id.bucket)->conflict != conflict_rule::lww && absent_members() > absence::fenced)
    out.settles.push_back({v.note.id, {}, v.horizon, false});
  auto holders = split_holders(v);
  auto now_stable = v.note.complete() ? common_to(holders.awaited, v) : std::nullopt;
  if (!now_stable)
    return;
  auto told = v.horizon;
  auto is_convergent = v.facts.has_due_entries && ring_->find_bucket(v.note.id.bucket)->is_convergent();
  // Whoever asks a temporary vnode must not be shown what owners have removed for good.
  if (v.facts.has_due_entries && (!temporary_somewhere(v.note.id) || planted(bug::reset_collected_beside_hints))) {
    // Two rounds, so that what was known when the times were read is stable by now. And two of these: an owner that had
    // not heard of a tombstone may have amended what it replaces. Nobody does when all have it, so that the next
    // round has the last of these amendments, and none comes back when the tombstone is gone.
    // A next owner that was still unfilled after the first round will have that round's tombstones before it is read.
    auto is_still_unfilled = [&](node_id x) { return has_told_since(x, v.waiting->asked); };
    if (v.waiting && now_stable->covers(v.waiting->known) &&
        std::all_of(holders.unfilled.begin(), holders.unfilled.end(), is_still_unfilled)) {
      v.horizon = planted(bug::horizon_hasty) ? v.waiting->time : v.reached;
      v.reached = v.waiting->time;
      v.horizon_ms = std::exchange(v.reached_ms, v.waiting->wall_ms);
      v.waiting.reset();
    }
    // Also if no time has passed since the first round. Purges go by wall clocks, which timestamps may be ahead of.
    if (!v.waiting && all && (all->latest > v.horizon || is_convergent))
      v.waiting = own_vnode::checkpoint{known_anywhere(v), all->latest, all->wall_ms, asked_};
  }
  auto expired_ms = v.facts.has_due_entries && all ? all->wall_ms : v.expired_told;
  if (*now_stable == v.stable && v.horizon == told && expired_ms == v.expired_told)
    return;
  v.stable = std::move(*now_stable);
  v.expired_told = expired_ms;
  out.settles.push_back({v.note.id, v.stable, v.horizon, holders.unfilled.empty(), v.horizon_ms});
}

/// Like the checkpoints of vnodes, one for all that there are in buckets with sessions. Only those are kept whose
/// owners differ: mostly none.
void sync_planner::look_what_is_settled(const std::optional<times>& all) {
  if (!unsettled_ && all && all->latest > known_here_.until) {
    unsettled_ = unsettled{{}, all->latest};
    for (const auto& [id, v] : own_)
      if (const auto* bucket = ring_->find_bucket(id.bucket); bucket != nullptr && bucket->has_sessions())
        if (!v.uneven.empty() || !v.note.whole())
          unsettled_->known.emplace(id, known_anywhere(v));
  }
  if (!unsettled_)
    return;
  for (auto x = unsettled_->known.begin(); x != unsettled_->known.end();) {
    auto own = own_.find(x->first);
    // An old report of an unfilled next owner does no harm: settled() also takes the time that this owner finds here.
    auto now = own != own_.end() ? common_to(split_holders(own->second).awaited, own->second) : std::nullopt;
    auto gone = own == own_.end() || own->second.note.role != vnode_role::owner;
    x = gone || (now && now->covers(x->second)) ? unsettled_->known.erase(x) : std::next(x);
  }
  if (!unsettled_->known.empty())
    return;
  known_here_.until = unsettled_->time;
  unsettled_.reset();
}

/// Only what all members have lost is lost.
settled_writes sync_planner::settled() const {
  auto result = known_here_;
  for (const auto& m : ring_->members) {
    if (m.id == self_ || is_fenced(m.id))
      continue;
    auto found = settled_.find(m.id);
    auto told = found != settled_.end() ? found->second : settled_writes{};
    result.until = std::min(result.until, told.until);
    result.restored.newest = std::max(result.restored.newest, told.restored.newest);
    result.restored.when = std::min(result.restored.when, told.restored.when);
  }
  return result;
}

} // namespace crema::protocol
