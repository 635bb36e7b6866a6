#include "protocol/sync/planner/transfer_planner.hpp"

#include <utility>

namespace crema::protocol {

namespace {

/// A refill from the owner that has every write of this vnode that any other member has. If there is none because
/// another owner is damaged too, the copies are pooled. Nothing: a member is away or is being refilled, so a better
/// copy can still come.
std::optional<refill_task> last_resort_of(const sync_mirror& m, const own_vnode& v) {
  dot_clock elsewhere;
  std::vector<node_id> copies, damaged;
  auto may_be_repaired = false;
  for (const auto& x : m.ring->members) {
    if (x.id == m.self || m.is_gone(x.id))
      continue;
    const auto* note = m.note_of_linked(x.id, v.id);
    if (note == nullptr && (m.holds(x.id, v.id) || !m.is_linked(x.id)))
      return std::nullopt;
    if (note == nullptr)
      continue;
    elsewhere.join(note->clock);
    if (note->damaged())
      damaged.push_back(x.id);
    may_be_repaired = may_be_repaired || (note->damaged() && note->copying);
    if (note->damaged() || (note->role == vnode_role::owner && !note->clock.empty()))
      copies.push_back(x.id);
  }
  elsewhere.meet(v.clock);
  for (auto owner : m.holders_of(v.id)) // The own copy is damaged, and so is never chosen.
    if (const auto* note = m.note_of_linked(owner, v.id); note && !note->damaged() && note->clock.covers(elsewhere))
      return refill_task{v.id, owner, false, true};
  if (damaged.empty() || may_be_repaired)
    return std::nullopt;
  return refill_task{v.id, damaged.front(), false, false, std::move(copies)};
}

} // namespace

transfer_planner::need transfer_planner::plan_whole(const sync_mirror& m, const own_vnode& v, const hold_back* hold,
                                                    sync_plan& out) {
  bool all_known = true;
  std::vector<node_id> logs, sources;
  auto has_log = [this](node_id x) { return !behind_.contains(x); };
  for (const auto& [node, p] : m.peers) {
    if (!p.linked || !m.has_news_for(node, v.id, v.clock))
      continue;
    all_known = false;
    // The hold may wait for a refill of this vnode, which in turn waits until no log is left to learn from.
    if (hold != nullptr && hold->holds(node) &&
        !m.has_news_for(node, v.id, hold->with_deltas(v.id, hold->with_pages(v.id, v.clock))))
      continue;
    if (has_log(node))
      logs.push_back(node);
    const auto* note = m.mirrored(node, v.id);
    // Owners that were vacated together may have trimmed writes from their logs that no present owner has.
    auto may_be_last_copy = note->role == vnode_role::temporary && m.ring->last_vacating != 0 && v.complete();
    // If all copies are closed, no complete source will come, and each opens only with what all the others have.
    if (note->complete() || may_be_last_copy || (note->whole() && m.all_closed(v.id)))
      sources.push_back(node);
  }
  if (all_known) {
    forget_behind();
    on_success(std::nullopt);
    return need::nothing;
  }
  // Logs come before a copy. But a copy gets a turn when each log has failed twice, as on a peer whose disk hangs.
  if (auto tries = 2 * logs.size();
      failures_ > failures_past_ && (failures_ - failures_past_) % (tries + 1) == tries && !all_of(sources, has_log)) {
    logs.clear();
    std::erase_if(sources, has_log);
  }
  if (logs.empty() && !sources.empty()) {
    plan_refill(m, v, std::move(sources), out);
    return need::refill;
  }
  for (auto node : nearest_first(m, v.id, std::move(logs), synced_rank_)) // Only one of these tasks runs at a time.
    out.catch_ups.push_back({v.id, node});
  return need::catch_up;
}

/// A former owner may have the lost keys too, or an owner that is damaged elsewhere, or one that was restored from a
/// backup and waits for this vnode. Only the refill can tell. A refused one costs a round trip and two writes, and may
/// go on for as long as an owner is dead, so the pause grows to 10 s.
void transfer_planner::plan_damaged(const sync_mirror& m, const own_vnode& v, std::chrono::nanoseconds now,
                                    sync_plan& out) {
  constexpr std::chrono::milliseconds pause_step{250};
  constexpr size_t pause_steps_max = 40;
  std::vector<node_id> sources, partial, unfilled;
  for (const auto& [node, p] : m.peers)
    if (const auto* note = m.note_of_linked(node, v.id); note != nullptr && note->role != vnode_role::none)
      (note->whole() ? sources : note->gives() || note->damaged() ? partial : unfilled).push_back(node);
  // A copy that has returned or been repaired may repair this one, also by way of a third, so the count begins again.
  if (std::pair copies{sources, partial}; std::exchange(copies_tried_, copies) != copies) {
    failures_before_copies_ = failures_waited_ = failures_;
    next_try_ = std::min(next_try_, now + pause_step);
  }
  auto tries = failures_ - failures_before_copies_;
  if (std::exchange(failures_waited_, failures_) != failures_)
    next_try_ = now + pause_step * std::min(tries, pause_steps_max);
  if (now < next_try_)
    return;
  if (!m.all_closed(v.id)) // An empty source would make this vnode forget writes that an absent owner can confirm.
    unfilled.clear();
  for (const auto* more : {&partial, &unfilled})
    if (failures_ >= sources.size())
      sources.insert(sources.end(), more->begin(), more->end());
  // The last resort takes turns with the others, because its copy may be refused too.
  if (auto last = tries > sources.size() && failures_ % 2 == 0 ? last_resort_of(m, v) : std::nullopt)
    out.refills.push_back(std::move(*last));
  else
    plan_refill(m, v, std::move(sources), out);
}

/// A vacated member with a hung disk is still linked, and would never send its pages.
void transfer_planner::plan_refill(const sync_mirror& m, const own_vnode& v, std::vector<node_id> sources,
                                   sync_plan& out) const {
  auto is_vacated = [&m](node_id x) { return m.ring->is_vacated(x); };
  if (!all_of(sources, is_vacated))
    std::erase_if(sources, is_vacated);
  if (auto ordered = nearest_first(m, v.id, std::move(sources), std::nullopt); !ordered.empty())
    out.refills.push_back({v.id, ordered.front(), is_whole(v.state)});
}

/// Equally near sources share the load. When each of them has failed, all take turns, because a source may be damaged.
std::vector<node_id> transfer_planner::nearest_first(const sync_mirror& m, vnode_id vnode, std::vector<node_id> sources,
                                                     std::optional<uint32_t> beyond_rank) const {
  if (sources.empty())
    return sources;
  auto place = [&](node_id node) {
    auto rank = m.distances.rank(node);
    return std::tuple{m.ring->is_vacated(node), beyond_rank && rank <= *beyond_rank, rank};
  };
  auto is_before = [&](node_id a, node_id b) { return place(a) < place(b); };
  std::stable_sort(sources.begin(), sources.end(), is_before);
  if (m.is_starting) // The first peer to report need not be the nearest one.
    for (auto owner : m.owners_of(vnode))
      if (m.distances.rank(owner) < m.distances.rank(sources.front()) && m.note_of(owner, vnode) == nullptr)
        return {};
  auto end = std::upper_bound(sources.begin(), sources.end(), sources.front(), is_before);
  if (failures_ >= failures_past_ + static_cast<size_t>(end - sources.begin()))
    end = sources.end();
  // Each failure moves on to the next source. The hash keeps the choice independent of the partition's shard.
  auto turn = ((vnode.partition * 0x9E3779B1U >> 16) + failures_) % static_cast<size_t>(end - sources.begin());
  std::rotate(sources.begin(), sources.begin() + static_cast<std::ptrdiff_t>(turn), end);
  return sources;
}

} // namespace crema::protocol
