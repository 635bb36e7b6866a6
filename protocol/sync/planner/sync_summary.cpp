#include "protocol/sync/planner/sync_summary.hpp"

namespace crema::protocol {

std::vector<vnode_id> owned_vnodes(const sync_mirror& m) {
  std::vector<vnode_id> result;
  for (const auto& [id, v] : m.own)
    if (v.role == vnode_role::owner)
      result.push_back(id);
  return result;
}

clocks_by_vnode own_clocks(const sync_mirror& m) {
  clocks_by_vnode result;
  for (const auto& [id, v] : m.own)
    result.emplace(id, v.clock);
  return result;
}

size_t incomplete_vnodes(const sync_mirror& m) {
  auto is_incomplete = [](const auto& v) { return v.second.role == vnode_role::owner && !v.second.complete(); };
  return count_if(m.own, is_incomplete);
}

bool recovers_from_crash(const sync_mirror& m) {
  return any_of(m.own, [](const auto& v) { return v.second.facts.after_crash; });
}

std::vector<hint_view> hint_views(const sync_mirror& m) {
  std::vector<hint_view> result;
  for (const auto& [id, v] : m.own) {
    if (v.role != vnode_role::temporary)
      continue;
    result.push_back({id, {}, v.clock.size(), v.facts.bytes, v.facts.keys, v.facts.since_ms});
    for (auto owner : m.holders_of(id))
      if (!m.has_all(owner, id, v.clock))
        result.back().waits_for.push_back(owner);
  }
  std::stable_sort(result.begin(), result.end(), [](const auto& a, const auto& b) { return a.since_ms < b.since_ms; });
  return result;
}

uint64_t only_on_fallbacks(const sync_mirror& m) {
  uint64_t sum = 0;
  for (const auto& [id, v] : m.own) {
    if (v.role != vnode_role::temporary)
      continue;
    auto here = v.clock;
    for (auto owner : m.owners_of(id))
      if (const auto* note = m.mirrored(owner, id); note != nullptr)
        here.subtract(note->clock);
    sum += here.size();
  }
  return sum;
}

std::vector<node_id> complete_owners(const sync_mirror& m, vnode_id vnode) {
  std::vector<node_id> result;
  for (auto owner : m.owners_of(vnode))
    if (const auto* note = m.note_of_linked(owner, vnode); note != nullptr && note->complete())
      result.push_back(owner);
  return result;
}

std::map<vnode_id, std::set<node_id>> incomplete_owners(const sync_mirror& m) {
  std::map<vnode_id, std::set<node_id>> result;
  for (auto id : owned_vnodes(m))
    for (auto owner : m.owners_of(id))
      if (const auto* note = m.note_of(owner, id); note != nullptr && !note->complete())
        result[id].insert(owner);
  return result;
}

std::map<node_id, uint64_t> lacking(const sync_mirror& m, const clocks_by_vnode& these) {
  std::map<node_id, uint64_t> result;
  for (const auto& [id, clock] : these)
    for (auto owner : m.holders_of(id)) {
      const auto* note = m.note_of(owner, id);
      for (const auto& r : clock.missing_from(note != nullptr && note->whole() ? note->clock : dot_clock{}))
        result[owner] += r.last - r.first + 1;
    }
  return result;
}

uint64_t dots_behind(const sync_mirror& m, node_id peer) {
  uint64_t sum = 0;
  for (const auto& [id, v] : m.own)
    if (const auto* note = m.mirrored(peer, id); note != nullptr && v.role == vnode_role::owner)
      sum += count(note->clock.missing_from(v.clock));
  return sum;
}

uint64_t dots_ahead(const sync_mirror& m, node_id peer) {
  uint64_t sum = 0;
  for (const auto& [id, v] : m.own)
    if (const auto* note = m.mirrored(peer, id); m.holds(peer, id))
      sum += note != nullptr ? count(v.clock.missing_from(note->clock)) : v.clock.size();
  return sum;
}

std::vector<standing> standings(const sync_mirror& m, vnode_id vnode) {
  auto own = m.own.find(vnode);
  if (own == m.own.end())
    return {};
  std::vector<standing> result;
  auto add = [&, known = m.known_anywhere(own->second).size()](node_id node) {
    if (const auto* note = m.note_of(node, vnode); note != nullptr)
      result.push_back({node, note->role, note->clock.size(), known - note->clock.size()});
  };
  add(m.self);
  for (const auto& [node, p] : m.peers)
    add(node);
  return result;
}

absence absent_members(const sync_mirror& m) {
  auto is_paused = m.ring->job && m.ring->job->paused;
  auto worst = absence::none;
  for (const auto& x : m.ring->members)
    if (x.id != m.self && !m.is_linked(x.id))
      worst = std::max(worst, x.expelled != 0                               ? absence::expelled
                              : x.state == member_state::gone && !is_paused ? absence::being_removed
                                                                            : absence::indefinite);
  return worst;
}

timestamp newest_peer_time(const sync_mirror& m) {
  timestamp newest = 0;
  for (const auto& [node, t] : m.times)
    newest = node == m.self ? newest : std::max(newest, t.latest);
  return newest;
}

std::map<node_id, uint64_t> present_directories(const sync_mirror& m) {
  std::map<node_id, uint64_t> result{{m.self, m.directories.own}};
  for (const auto& [node, p] : m.peers)
    if (p.directories.own != 0 && p.linked)
      result.emplace(node, p.directories.own);
  return result;
}

size_t bound_by(const sync_mirror& m) {
  return count_if(m.peers, [&m](const auto& p) {
    const auto& first = p.second.directories.first;
    auto bound = first.find(m.self);
    return m.ring->find(p.first) != nullptr && p.second.epoch <= 1 && bound != first.end() && m.directories.own != 0 &&
           bound->second == m.directories.own;
  });
}

/// The directory of the first member, while all have the ones that they began with. The disk that was lost last is
/// remembered by some member, unless that has left. It may be a vacated one, so those count: a wrong result refuses
/// valid tokens, but 0 only skips a check.
uint64_t founding_id(const sync_mirror& m) {
  if (!m.ring->removed.empty())
    return 0;
  for (const auto& witness : m.ring->members) {
    const auto& first = m.directories_of(witness.id).first;
    for (const auto& x : m.ring->members)
      if (auto met = first.find(x.id); met == first.end() || met->second != m.directories_of(x.id).own)
        return 0;
  }
  return m.directories_of(m.ring->members.front().id).own;
}

} // namespace crema::protocol
