#include "protocol/sync/planner/lag_tracker.hpp"

#include "protocol/sync/planner/collection_planner.hpp"
#include "protocol/sync/planner/sync_summary.hpp"

#include <utility>

namespace crema::protocol {

void lag_tracker::lacked_dots::update(dot_clock lacked, duration now) {
  dots.meet(lacked);
  if (dots.empty())
    *this = {std::move(lacked), now};
}

void lag_tracker::update(const sync_mirror& m, const own_vnode& v, duration now) {
  auto lacked_by = [&, known = m.known_anywhere(v)](node_id node) {
    auto lacked = known;
    if (const auto* note = m.note_of(node, v.id); note != nullptr && note->whole())
      lacked.subtract(note->clock);
    return lacked;
  };
  auto& lag = vnodes_[v.id];
  auto before = std::exchange(lag.owners, {});
  auto any = lacked_by(m.self);
  for (auto owner : m.holders_of(v.id))
    if (auto lacked = lacked_by(owner); !lacked.empty()) {
      any.join(lacked);
      (lag.owners[owner] = std::move(before[owner])).update(std::move(lacked), now);
    }
  lag.any.update(std::move(any), now);
}

void lag_tracker::advance_settled(const sync_mirror& m, const std::optional<member_time>& floor) {
  if (!unsettled_ && floor && floor->latest > settled_until_) {
    unsettled_ = checkpoint{{}, floor->latest};
    for (const auto& [id, v] : m.own)
      if (m.is_causal(id) && (!vnodes_[id].any.dots.empty() || !v.whole()))
        unsettled_->known.emplace(id, m.known_anywhere(v));
  }
  if (!unsettled_)
    return;
  for (auto x = unsettled_->known.begin(); x != unsettled_->known.end();) {
    auto own = m.own.find(x->first);
    auto is_owner = own != m.own.end() && own->second.role == vnode_role::owner;
    // An old report of an unfilled next owner does no harm: the settled time of all members includes that owner's own.
    auto stable = is_owner ? stable_dots(m, own->second) : std::nullopt;
    x = !is_owner || (stable && stable->covers(x->second)) ? unsettled_->known.erase(x) : std::next(x);
  }
  if (unsettled_->known.empty())
    settled_until_ = std::exchange(unsettled_, std::nullopt)->time;
}

lag_tracker::duration lag_tracker::oldest_difference(const sync_mirror& m, duration now) const {
  auto since = now;
  for (const auto& [id, lag] : vnodes_)
    if (m.own.at(id).role == vnode_role::owner && !lag.any.dots.empty())
      since = std::min(since, lag.any.since);
  return now - since;
}

std::map<node_id, lag_tracker::duration> lag_tracker::by_owner(const sync_mirror& m, duration now) const {
  std::map<node_id, duration> result;
  for (const auto& [id, lag] : vnodes_)
    for (const auto& [node, x] : lag.owners)
      if (m.own.at(id).role == vnode_role::owner && m.owns(node, id))
        result[node] = std::max(result[node], now - x.since);
  return result;
}

std::optional<unsettled_view> lag_tracker::oldest_unsettled(const sync_mirror& m, duration now) const {
  std::optional<unsettled_view> oldest;
  for (const auto& [id, lag] : vnodes_)
    if (m.is_causal(id) && m.own.at(id).role == vnode_role::owner && !lag.any.dots.empty() &&
        (!oldest || now - lag.any.since > oldest->age)) {
      auto first = lag.any.dots.ranges().front();
      oldest = unsettled_view{id, {first.replica, first.first}, now - lag.any.since, {}};
    }
  if (!oldest)
    return std::nullopt;
  dot_clock write;
  write.add(oldest->write);
  for (const auto& [owner, count] : lacking(m, {{oldest->vnode, write}}))
    oldest->lacking.push_back(owner);
  return oldest;
}

} // namespace crema::protocol
