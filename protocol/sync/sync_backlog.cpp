#include "protocol/sync/sync_backlog.hpp"

#include "protocol/sync/planner/sync_summary.hpp"

#include <algorithm>

namespace crema::protocol {

void sync_backlog::on_up(node_id peer, uint64_t asked) {
  up_[peer] = {asked};
  goal_.reset();
  has_caught_up_ = is_confirmed_;
}

/// Writes that only this peer has would be waited for in vain.
void sync_backlog::on_down(node_id peer) {
  if (up_.erase(peer) > 0)
    goal_.reset();
}

void sync_backlog::on_round(node_id peer, uint64_t answers, uint64_t epoch) {
  if (auto found = up_.find(peer); found != up_.end())
    found->second = {found->second.asked, answers, epoch};
}

void sync_backlog::update(const sync_mirror& mirror) {
  if (!goal_) {
    if (any_of(up_, [](const auto& x) { return x.second.answered <= x.second.asked; }))
      return;
    for (auto& [vnode, clock] : goal_.emplace(own_clocks(mirror)))
      for (const auto& peer : up_)
        if (const auto* note = mirror.mirrored(peer.first, vnode); note != nullptr && note->gives())
          clock.join(note->clock);
  }
  auto& goal = *goal_;
  // Peers report only on the vnodes that this node still has.
  std::erase_if(goal, [&](const auto& x) { return !mirror.own.contains(x.first); });
  behind_.clear();
  for (const auto& [node, writes] : lacking(mirror, goal))
    if (node == mirror.self || up_.contains(node))
      behind_.insert(node);
  if (behind_.empty())
    goal.clear();
  if (is_confirmed_)
    return;
  auto is_stale = any_of(up_, [&](const auto& x) { return x.second.epoch > mirror.ring->epoch; });
  has_caught_up_ = !is_stale && !behind_.contains(mirror.self) && incomplete_vnodes(mirror) == 0;
  size_t up = 0, down = 0;
  for (const auto& m : mirror.ring->members)
    if (!m.is_vacated())
      ++(m.id == mirror.self || up_.contains(m.id) ? up : down);
  is_confirmed_ = has_caught_up_ && up > down;
}

backlog_report sync_backlog::report(const sync_mirror& mirror) const {
  backlog_report found{has_caught_up_, goal_.has_value(), behind_};
  for (auto vnode : owned_vnodes(mirror)) {
    auto complete = complete_owners(mirror, vnode);
    for (auto owner : mirror.owners_of(vnode)) {
      if (std::count(complete.begin(), complete.end(), owner) > 0)
        continue;
      found.behind.insert(owner);
      if (owner == mirror.self && !complete.empty()) // A new bucket has no complete owner yet.
        found.has_caught_up = false;
    }
  }
  return found;
}

} // namespace crema::protocol
