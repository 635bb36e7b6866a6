#include "protocol/sync/planner/opening_planner.hpp"

#include "protocol/planted.hpp"
#include "protocol/ring/quorum_overlap.hpp"
#include "protocol/sync/vnode_turns.hpp"

namespace crema::protocol {

namespace {

/// The epoch that an owner's report must know to count for an opening: that of the last change of the vnode's owners,
/// and that which named this node's data directory. Nothing: it is not named yet, so this node may have forgotten a
/// newer epoch, and waits.
std::optional<uint64_t> epoch_to_know(const sync_mirror& m, vnode_id vnode) {
  auto since = m.ring->since_of(vnode.partition);
  const auto* self = m.ring->find(m.self);
  if (m.ring->epoch <= 1 || self == nullptr)
    return since;
  return self->directory == m.directories.own ? std::optional{std::max(since, self->named)} : std::nullopt;
}

bool has_met_enough(const sync_mirror& m, const own_vnode& v, std::optional<uint64_t> asked) {
  if (planted(bug::opens_early))
    return true;
  auto epoch = epoch_to_know(m, v.id);
  if (!epoch)
    return false;
  const auto& bucket = m.bucket_of(v.id);
  auto owners = m.owners_of(v.id);
  auto is_remote = [&m](node_id x) { return m.distances.is_remote(x); };
  if (planted(bug::copy_meets_only_zone))
    std::erase_if(owners, is_remote);
  auto met_note = [&](node_id owner) { // Null unless this vnode has all that the owner had when it was asked.
    const auto* note = m.note_of_linked(owner, v.id);
    auto is_met = owner == m.self || (note != nullptr && note->role == vnode_role::owner &&
                                      v.clock.covers(note->clock) && m.has_told_since(owner, asked, *epoch));
    return is_met ? note : nullptr;
  };
  auto witness_of = [&](node_id owner) { // Of two unfinished copies, each may be counting on the other.
    const auto* note = met_note(owner);
    if (note == nullptr)
      return m.is_gone(owner) ? witness::partial : witness::absent;
    return note->complete() ? witness::full : witness::partial;
  };
  if (overlaps_quorums(*m.ring, bucket, bucket.present(), quorum_kind::write, owners, witness_of))
    return true;
  if (!v.facts.after_crash)
    return false;
  // After a crash only what every owner had acknowledged must be found. One complete owner has it, and a majority that
  // has crashed together most likely has it too.
  size_t whole = 0;
  auto has_met_zone = true;
  for (auto owner : owners) {
    const auto* note = met_note(owner);
    if (note != nullptr && note->complete() && owner != m.self)
      return true;
    whole += note != nullptr && note->whole() ? 1 : 0;
    has_met_zone = has_met_zone && (note != nullptr || is_remote(owner));
  }
  return whole > owners.size() / 2 || (m.was_cut_off && bucket.zones.n_per_zone != 0 && has_met_zone);
}

/// The unsure owners that a bootstrap needs: a majority, and at least W. If fewer than W disks were lost, every
/// acknowledged write still exists, and must be found.
size_t needed_for_bootstrap(const sync_mirror& m, vnode_id vnode) {
  return std::max(m.owners_of(vnode).size() / 2 + 1, m.w_of(vnode));
}

/// True if a majority remembers the node's present directory, and nobody another one. Vacated members can only object.
bool is_new_member(const sync_mirror& m, node_id node) {
  auto own = m.directories_of(node).own;
  size_t met = 0, witnesses = 0;
  for (const auto& x : m.ring->members) {
    witnesses += x.is_vacated() ? 0 : 1;
    const auto& first = m.directories_of(x.id).first;
    auto known = first.find(node);
    if (known == first.end())
      continue;
    if (known->second != own)
      return false;
    met += x.is_vacated() ? 0 : 1;
  }
  return own != 0 && met > witnesses / 2;
}

/// True if a bootstrap could miss a write: its W copies were on disks that `incomplete` owners have lost, and on absent
/// owners, which still have it. Causal buckets also rely on the writes that all owners have acknowledged.
bool may_miss_writes(const sync_mirror& m, vnode_id vnode, const std::vector<node_id>& incomplete) {
  auto owners = m.owners_of(vnode);
  size_t left = count_if(owners, [&m](node_id x) { return !m.is_gone(x); });
  auto away = left - std::min(left, incomplete.size());
  auto has_lost_disk = [&m](node_id x) { return !planted(bug::meetings_forgotten) && !is_new_member(m, x); };
  size_t lost = count_if(incomplete, has_lost_disk);
  auto may_miss = [&](size_t w) { return std::min(lost, w - 1) > 0 && w - std::min(lost, w - 1) <= away; };
  return may_miss(m.w_of(vnode)) || (m.bucket_of(vnode).has_sessions() && may_miss(owners.size()));
}

} // namespace

std::vector<node_id> opening_planner::plan_unfilled(const sync_mirror& m, const own_vnode& v, sync_plan& out) {
  std::vector<node_id> sources, incomplete, copies;
  std::set<node_id> unsure;
  bool has_partner = false; // An owner reports that it has bootstrapped with this one.
  bool has_damaged = false; // An owner still has most of the keys, so nobody may begin with none.
  for (auto owner : m.holders_of(v.id)) {
    const auto* note = m.note_of_linked(owner, v.id);
    if (note == nullptr || note->role != vnode_role::owner)
      continue;
    if (note->complete())
      sources.push_back(owner);
    if (!m.owns(owner, v.id))
      continue; // A next owner takes no part in a bootstrap.
    if (!note->complete())
      incomplete.push_back(owner);
    if (note->state == vnode_state::catching_up)
      copies.push_back(owner);
    if (note->state == vnode_state::unsure)
      unsure.insert(owner);
    has_damaged |= note->damaged();
    has_partner |= note->complete() && note->bootstrapped_with_you;
  }
  auto is_unsure_owner = unsure.contains(m.self);
  if ((has_partner && is_unsure_owner) || (sources.empty() && is_orphaned(*m.ring, v.id))) {
    out.bootstraps.push_back({v.id});
  } else if (!sources.empty()) { // A next owner starts no copy while the change is paused.
    if (m.owns(m.self, v.id) || !m.ring->joint() || !m.ring->job || !m.ring->job->paused)
      return sources;
  } else if (is_unsure_owner && !has_damaged && unsure.size() >= needed_for_bootstrap(m, v.id) &&
             !may_miss_writes(m, v.id, incomplete)) {
    out.bootstraps.push_back({v.id});
    if (!std::exchange(has_bootstrapped_, true))
      partners_ = std::move(unsure);
  } else if (m.all_closed(v.id)) { // No complete source will come, so a closed copy has to serve as one.
    if (copies.empty() && unsure.size() < m.owners_of(v.id).size() && !has_damaged)
      out.bootstraps.push_back({v.id}); // The last source was lost during a refill.
    return copies;
  }
  return {};
}

void opening_planner::plan_opening(const sync_mirror& m, const own_vnode& v, sync_plan& out) const {
  if (has_met_enough(m, v, asked_))
    out.openings.push_back({v.id, v.clock, m.ring->since_of(v.id.partition)});
}

bool opening_planner::meet_owners(const sync_mirror& m, const own_vnode& v) {
  if (!v.complete() || !owner_must_meet(m, v.id)) {
    meeting_.reset();
    return true;
  }
  if (auto since = m.ring->since_of(v.id.partition); !meeting_ || meeting_->since != since)
    meeting_ = meeting{since, m.asked};
  meeting_->met = meeting_->met || has_met_enough(m, v, meeting_->asked);
  return meeting_->met;
}

void opening_planner::on_ring(const sync_mirror& m, vnode_id vnode, const ring& before) {
  std::erase_if(partners_, [&](const auto& x) { return !m.owns(x, vnode); });
  // A report from before a change of owners may lack writes that a quorum has acknowledged.
  if (asked_ && m.ring->since_of(vnode.partition) > before.since_of(vnode.partition))
    asked_ = m.asked;
}

bool opening_planner::waits_for(const sync_mirror& m, vnode_id vnode, node_id peer) const {
  return asked_ && m.owns(peer, vnode) && !m.has_told_since(peer, asked_, epoch_to_know(m, vnode).value_or(0));
}

bool owner_must_meet(const sync_mirror& m, vnode_id vnode) {
  if (!m.ring->joint() || !m.bucket_of(vnode).owners_must_meet() || !m.owns(m.self, vnode))
    return false;
  auto next = m.ring->also_written(vnode.partition, m.bucket_of(vnode));
  return contains(next, m.self);
}

size_t about_to_bootstrap(const sync_mirror& m) {
  return count_if(m.own, [&m](const auto& x) {
    const auto& [id, v] = x;
    if (v.role != vnode_role::owner || v.state != vnode_state::unsure || !m.owns(m.self, id))
      return false;
    size_t here = 1; // This node.
    for (auto owner : m.owners_of(id)) {
      if (const auto* note = m.note_of_linked(owner, id); note != nullptr && note->complete())
        return false;
      here += m.is_linked(owner) ? 1 : 0;
    }
    return here >= needed_for_bootstrap(m, id);
  });
}

} // namespace crema::protocol
