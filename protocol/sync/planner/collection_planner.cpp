#include "protocol/sync/planner/collection_planner.hpp"

#include "protocol/planted.hpp"
#include "protocol/sync/planner/sync_summary.hpp"

#include <cassert>
#include <utility>

namespace crema::protocol {

namespace {

/// The holders of a vnode, without expelled members.
struct holder_sets {
  std::vector<node_id> awaited;
  std::vector<node_id> unfilled; ///< Next owners without a whole copy, if they need the space that collection frees.
};

/// An unfilled next owner needs no tombstone. The last pages of its copy erase the keys that the source has collected,
/// or else the copy starts again. Before it is read, it must cover the clock that an owner reports after the copy.
holder_sets split_holders(const sync_mirror& m, vnode_id vnode) {
  if (!m.ring->joint())
    return {m.holders_of(vnode), {}};
  auto needs_space = m.has_full_disk || m.ring->last_expulsion() != 0;
  holder_sets result;
  for (auto holder : m.holders_of(vnode)) {
    const auto* note = m.note_of_linked(holder, vnode);
    auto is_unfilled = needs_space && !m.owns(holder, vnode) && note != nullptr && !note->gives();
    if (!m.is_expelled(holder))
      (is_unfilled ? result.unfilled : result.awaited).push_back(holder);
  }
  return result;
}

bool takes_data(const sync_mirror& m, node_id peer) { return m.is_linked(peer) && !m.exhausted.contains(peer); }

/// True if W current owners take data (counting this node), or a majority if that is more and is asked for; and as many
/// next owners. Next owners alone are not enough: cancelling the change deletes their copies.
bool enough_in_reach(const sync_mirror& m, vnode_id vnode, bool majority) {
  const auto& bucket = m.bucket_of(vnode);
  auto enough = [&](const std::vector<node_id>& nodes, size_t w) {
    size_t reached = count_if(nodes, [&](auto x) { return x == m.self || takes_data(m, x); });
    return reached >= std::max(std::min(w, nodes.size()), majority ? nodes.size() / 2 + 1 : 0);
  };
  auto next =
      m.ring->joint(vnode.partition, bucket) ? m.ring->also_written(vnode.partition, bucket) : std::vector<node_id>{};
  return enough(m.owners_of(vnode), bucket.w) && (next.empty() || enough(next, bucket.beside().w));
}

std::optional<dot_clock> known_to_all_that_are_up(const sync_mirror& m, const own_vnode& v) {
  auto result = v.clock;
  for (auto owner : m.holders_of(v.id)) {
    if (!takes_data(m, owner))
      continue;
    const auto* note = m.mirrored(owner, v.id);
    if (note == nullptr || !note->whole())
      return std::nullopt;
    result.meet(note->clock);
  }
  // Two sides of a partition must not both give up on the other.
  return enough_in_reach(m, v.id, true) ? std::optional{result} : std::nullopt;
}

bool is_temporary_somewhere(const sync_mirror& m, vnode_id vnode) {
  return any_of(m.peers, [vnode](const auto& p) {
    auto note = p.second.notes.find(vnode);
    return note != p.second.notes.end() && note->second.role == vnode_role::temporary;
  });
}

/// The condition for every drop: all current owners but expelled ones have `dots` on disk. An early drop, which gives
/// up on absent owners, needs W owners. This node counts: if it has just become an owner, its shard keeps the hints.
bool may_drop(const sync_mirror& m, vnode_id vnode, const dot_clock& dots, bool is_early) {
  auto owners = m.owners_of(vnode);
  size_t safe = count_if(
      owners, [&](node_id x) { return m.has_all(x, vnode, dots) || (is_early ? x == m.self : m.is_expelled(x)); });
  return safe >= (is_early ? m.w_of(vnode) : owners.size());
}

} // namespace

bool plan_hint_drop(const sync_mirror& m, const own_vnode& v, sync_plan& out) {
  auto owners = split_holders(m, v.id).awaited;
  if (none_of(owners, [&](node_id x) { return m.owns(x, v.id); }))
    owners = m.holders_of(v.id); // Next owners alone do not count, because a new plan may replace them.
  auto lacks = [&](node_id x) { return !m.has_all(x, v.id, v.clock); };
  auto is_up_and_lacks = [&](node_id x) { return takes_data(m, x) && lacks(x); };
  auto is_planted = planted(bug::hint_dropped) || (planted(bug::vacated_vnodes_dropped) && m.ring->is_vacated(m.self));
  auto is_early = any_of(owners, lacks) && !is_planted;
  if (is_early && (!v.facts.overdue || any_of(owners, is_up_and_lacks) || !enough_in_reach(m, v.id, false)))
    return !v.facts.overdue;
  assert(is_planted || may_drop(m, v.id, v.clock, is_early));
  out.drops.push_back({v.id, v.clock, is_early});
  return false;
}

/// A peer's time counts only if the peer has reported all its writes up to that time. By an outdated ring it reports
/// nothing to new owners, and may still take old writes from an expelled member.
std::optional<member_time> time_floor(const sync_mirror& m) {
  member_time result{UINT64_MAX, UINT64_MAX};
  auto epoch_min = m.ring->last_expulsion();
  for (auto since : m.ring->since)
    epoch_min = std::max(epoch_min, since);
  for (const auto& x : m.ring->members) {
    auto is_planted = planted(bug::absent_forgotten) || (planted(bug::floor_skips_vacated) && x.is_vacated());
    if (m.is_expelled(x.id) || (is_planted && x.id != m.self && !m.is_linked(x.id)))
      continue;
    auto t = m.times.find(x.id);
    if (auto p = m.peers.find(x.id); t == m.times.end() || (p != m.peers.end() && p->second.epoch < epoch_min))
      return std::nullopt;
    result = {std::min(result.latest, t->second.latest), std::min(result.wall_ms, t->second.wall_ms)};
  }
  return result;
}

std::optional<dot_clock> stable_dots(const sync_mirror& m, const own_vnode& v) {
  return m.common_to(split_holders(m, v.id).awaited, v);
}

void collection_planner::plan(const sync_mirror& m, const own_vnode& v, const std::optional<member_time>& floor,
                              sync_plan& out) {
  // A full log no longer waits for absent owners. They are refilled when they return.
  if (auto rest = v.facts.log_full ? known_to_all_that_are_up(m, v) : std::nullopt) {
    assert(may_drop(m, v.id, *rest, true));
    out.settles.push_back({v.id, std::move(*rest), horizon_.latest, false});
  }
  // The clock remembers which siblings were deleted, so their tombstones wait for nobody.
  if (v.facts.has_due_entries && v.complete() && m.bucket_of(v.id).conflict != conflict_rule::lww &&
      absent_members(m) > absence::expelled)
    out.settles.push_back({v.id, {}, horizon_.latest, false});
  auto holders = split_holders(m, v.id);
  auto stable = v.complete() ? m.common_to(holders.awaited, v) : std::nullopt;
  if (!stable)
    return;
  auto horizon_before = horizon_.latest;
  // A temporary vnode may hold a value that a tombstone has replaced, and a read of it would bring that value back.
  if (v.facts.has_due_entries && (!is_temporary_somewhere(m, v.id) || planted(bug::reset_collected_beside_hints))) {
    // The horizon trails by one checkpoint, because an owner that lacked a tombstone may have amended the value that it
    // replaces. No owner does so once all have the tombstone, so the next checkpoint has the last such amendment.
    // A next owner that was still unfilled after the checkpoint will have its tombstones before it is read.
    auto is_still_unfilled = [&](node_id x) { return m.has_told_since(x, waiting_->asked); };
    if (waiting_ && stable->covers(waiting_->known) && all_of(holders.unfilled, is_still_unfilled)) {
      assert(may_drop(m, v.id, waiting_->known, false));
      horizon_ = std::exchange(reached_, waiting_->time);
      if (planted(bug::horizon_hasty))
        horizon_.latest = reached_.latest;
      waiting_.reset();
    }
    // The second checkpoint may have the time of the first. Purges go by wall clocks, which may lag behind timestamps.
    if (!waiting_ && floor && (floor->latest > horizon_.latest || m.bucket_of(v.id).conflict != conflict_rule::lww))
      waiting_ = checkpoint{m.known_anywhere(v), *floor, m.asked};
  }
  auto expired_ms = v.facts.has_due_entries && floor ? floor->wall_ms : expired_ms_;
  if (*stable == stable_ && horizon_.latest == horizon_before && expired_ms == expired_ms_)
    return;
  assert(v.clock.covers(*stable) && may_drop(m, v.id, *stable, false));
  stable_ = std::move(*stable);
  expired_ms_ = expired_ms;
  out.settles.push_back({v.id, stable_, horizon_.latest, holders.unfilled.empty(), horizon_.wall_ms});
}

} // namespace crema::protocol
