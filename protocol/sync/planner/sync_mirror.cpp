#include "protocol/sync/planner/sync_mirror.hpp"

#include "protocol/planted.hpp"

namespace crema::protocol {

std::vector<node_id> sync_mirror::owners_of(vnode_id vnode) const {
  const auto* bucket = ring->find_bucket(vnode.bucket);
  return bucket != nullptr ? ring->owners_of(vnode.partition, *bucket) : std::vector<node_id>{};
}

std::vector<node_id> sync_mirror::holders_of(vnode_id vnode) const {
  const auto* bucket = ring->find_bucket(vnode.bucket);
  return bucket != nullptr ? ring->holders_of(vnode.partition, *bucket) : std::vector<node_id>{};
}

bool sync_mirror::owns(node_id node, vnode_id vnode) const {
  const auto* bucket = ring->find_bucket(vnode.bucket);
  return bucket != nullptr && ring->owns(node, vnode.partition, *bucket);
}

bool sync_mirror::holds(node_id node, vnode_id vnode) const {
  const auto* bucket = ring->find_bucket(vnode.bucket);
  return bucket != nullptr && ring->holds(node, vnode.partition, *bucket);
}

bool sync_mirror::is_linked(node_id peer) const {
  auto p = peers.find(peer);
  return p != peers.end() && p->second.linked;
}

bool sync_mirror::is_gone(node_id node) const {
  const auto* member = ring->find(node);
  return member == nullptr || member->state == member_state::gone ||
         (planted(bug::vacated_counts_as_gone) && member->is_vacated());
}

bool sync_mirror::has_told_since(node_id peer, std::optional<uint64_t> since, uint64_t epoch) const {
  auto p = peers.find(peer);
  return p != peers.end() && since && p->second.answered > *since &&
         (p->second.epoch >= epoch || planted(bug::knew_not));
}

const known_directories& sync_mirror::directories_of(node_id node) const {
  static const known_directories nothing;
  auto peer = peers.find(node);
  return node == self ? directories : peer != peers.end() ? peer->second.directories : nothing;
}

const vnode_note* sync_mirror::mirrored(node_id peer, vnode_id vnode) const {
  auto p = peers.find(peer);
  if (p == peers.end())
    return nullptr;
  return find_value(p->second.notes, vnode);
}

const vnode_note* sync_mirror::note_of(node_id node, vnode_id vnode) const {
  if (node != self)
    return mirrored(node, vnode);
  return find_value(own, vnode);
}

const vnode_note* sync_mirror::note_of_linked(node_id node, vnode_id vnode) const {
  return node == self || is_linked(node) ? note_of(node, vnode) : nullptr;
}

bool sync_mirror::has_all(node_id node, vnode_id vnode, const dot_clock& dots) const {
  const auto* note = note_of(node, vnode);
  return note != nullptr && note->whole() && note->clock.covers(dots);
}

bool sync_mirror::has_news_for(node_id peer, vnode_id vnode, const dot_clock& clock) const {
  const auto* note = mirrored(peer, vnode);
  return note != nullptr && note->gives() && !clock.covers(note->clock);
}

dot_clock sync_mirror::known_anywhere(const own_vnode& v) const {
  auto result = v.clock;
  for (const auto& [node, p] : peers)
    if (auto note = p.notes.find(v.id); note != p.notes.end())
      result.join(note->second.clock);
  return result;
}

std::optional<dot_clock> sync_mirror::common_to(const std::vector<node_id>& nodes, const own_vnode& v) const {
  std::optional<dot_clock> result;
  for (auto node : nodes) {
    const auto* note = note_of(node, v.id);
    if (note == nullptr || !note->complete())
      return std::nullopt;
    if (result)
      result->meet(note->clock);
    else
      result = note->clock;
  }
  if (result && v.whole()) // This node may have stopped being a holder since its last report.
    result->meet(v.clock);
  return result;
}

bool sync_mirror::all_closed(vnode_id vnode) const {
  auto owners = owners_of(vnode);
  return owns(self, vnode) && all_of(owners, [&](node_id owner) {
           const auto* note = note_of_linked(owner, vnode);
           return is_gone(owner) || (note != nullptr && note->role == vnode_role::owner && !note->complete());
         });
}

} // namespace crema::protocol
