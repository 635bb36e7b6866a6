// Owners that lack something: from whom they learn it, when they are copied anew, when they may be read, and when they
// begin with what there is.
#include "protocol/sync/sync_planner.hpp"

#include "protocol/planted.hpp"
#include "protocol/ring/quorum_overlap.hpp"
#include "protocol/sync/vnode_turns.hpp"

#include <algorithm>

namespace crema::protocol {

bool sync_planner::plan_owner(own_vnode& v, const hold_back* hold, sync_plan& out) {
  bool all_known = true;
  std::vector<node_id> logs, sources;
  for (const auto& [node, p] : peers_) {
    if (!p.linked || !has_news_for(node, v.note.id, v.note.clock))
      continue;
    all_known = false;
    // The hold may wait for a refill of this vnode, which in turn waits until no log is left to learn from.
    if (hold != nullptr && hold->holds(node) &&
        !has_news_for(node, v.note.id, hold->with_deltas(v.note.id, hold->with_pages(v.note.id, v.note.clock))))
      continue;
    if (v.behind.count(node) == 0)
      logs.push_back(node);
    const auto* note = mirrored(node, v.note.id);
    // Owners that were vacated together may have trimmed writes from their logs that no present owner has.
    auto may_be_last_copy = note->role == vnode_role::temporary && ring_->last_vacating != 0 && v.note.complete();
    if (note->complete() || may_be_last_copy || (note->whole() && all_closed(v)))
      sources.push_back(node);
  }
  // Logs come before a copy. But a copy gets a turn when each log has failed twice, as on a peer whose disk hangs.
  auto has_log = [&v](node_id x) { return v.behind.count(x) == 0; };
  if (auto tries = 2 * logs.size(); v.failures > v.failures_past &&
                                    (v.failures - v.failures_past) % (tries + 1) == tries &&
                                    !std::all_of(sources.begin(), sources.end(), has_log)) {
    logs.clear();
    sources.erase(std::remove_if(sources.begin(), sources.end(), has_log), sources.end());
  }
  auto needs_copy = logs.empty() && !sources.empty();
  for (auto node : nearest_first(v, std::move(logs), v.synced_rank)) // One at a time is begun.
    out.catch_ups.push_back({v.note.id, node});
  if (needs_copy)
    plan_refill(v, std::move(sources), true, out);
  if (all_known) {
    v.behind.clear();
    v.failures_past = v.failures;
    v.synced_rank.reset();
  }
  if (v.note.state != vnode_state::catching_up)
    return all_known;
  if (!needs_copy && has_met_enough(v, v.asked))
    out.openings.push_back({v.note.id, v.note.clock, ring_->since_of(v.note.id.partition)});
  return false;
}

/// True if every owner is in reach and none is complete. No complete source will come then, and a closed copy opens
/// only when it has what each of the others has. So a closed copy serves as the source of a refill.
bool sync_planner::all_closed(const own_vnode& v) const {
  auto owners = owners_of(v.note.id);
  return owns(self_, v.note.id) && std::all_of(owners.begin(), owners.end(), [&](node_id owner) {
           const auto* note = owner == self_ ? &v.note : note_of_linked(owner, v.note.id);
           return is_gone(owner) || (note != nullptr && note->role == vnode_role::owner && !note->complete());
         });
}

/// How many owners a write needs: all, where there are fewer than W.
uint32_t sync_planner::w_of(vnode_id vnode) const {
  return std::min(ring_->find_bucket(vnode.bucket)->w, static_cast<uint32_t>(owners_of(vnode).size()));
}

bool sync_planner::enough_in_reach(vnode_id vnode, bool majority) const {
  const auto& bucket = *ring_->find_bucket(vnode.bucket);
  auto enough = [&](const std::vector<node_id>& nodes, size_t w) {
    auto needed = std::max(std::min(w, nodes.size()), majority ? nodes.size() / 2 + 1 : 0);
    auto reached = std::count_if(nodes.begin(), nodes.end(), [this](auto n) { return n == self_ || takes_data(n); });
    return static_cast<size_t>(reached) >= needed;
  };
  auto to_be =
      ring_->joint(vnode.partition, bucket) ? ring_->also_written(vnode.partition, bucket) : std::vector<node_id>{};
  return enough(owners_of(vnode), bucket.w) && (to_be.empty() || enough(to_be, bucket.beside().w));
}

/// For good: it is not waited for, whatever it alone had.
bool sync_planner::is_gone(node_id node) const {
  const auto* member = ring_->find(node);
  return member == nullptr || member->state == member_state::gone ||
         (planted(bug::vacated_counts_as_gone) && member->is_vacated());
}

/// What else a peer tells may be older than the question, by as much as a slow link holds back.
bool sync_planner::has_told_since(node_id peer, std::optional<uint64_t> asked, uint64_t epoch) const {
  auto p = peers_.find(peer);
  return p != peers_.end() && asked && p->second.answered > *asked &&
         (p->second.epoch >= epoch || planted(bug::knew_not));
}

/// The epoch that others must know when they tell what they have, for a copy to be opened: that of the last change of
/// the vnode's owners, and of the naming of this node's data directory. Before it is named, what this node has
/// forgotten may be a newer epoch; nothing: it waits for that.
std::optional<uint64_t> sync_planner::epoch_to_know(vnode_id vnode) const {
  auto since = ring_->since_of(vnode.partition);
  const auto* self = ring_->find(self_);
  if (ring_->epoch <= 1 || self == nullptr)
    return since;
  return self->directory == directories_.own ? std::optional{std::max(since, self->named)} : std::nullopt;
}

bool sync_planner::has_met_enough(const own_vnode& v, std::optional<uint64_t> asked) const {
  if (planted(bug::opens_early))
    return true;
  auto epoch = epoch_to_know(v.note.id);
  if (!epoch)
    return false;
  const auto& bucket = *ring_->find_bucket(v.note.id.bucket);
  auto owners = owners_of(v.note.id);
  if (planted(bug::copy_meets_only_zone))
    owners.erase(std::remove_if(owners.begin(), owners.end(), [this](node_id x) { return distances_.is_remote(x); }),
                 owners.end());
  auto met_note = [&](node_id owner) { // Null unless this vnode has all that the owner had when it was asked.
    const auto* note = owner == self_ ? &v.note : note_of_linked(owner, v.note.id);
    auto is_met = owner == self_ || (note != nullptr && note->role == vnode_role::owner &&
                                     v.note.clock.covers(note->clock) && has_told_since(owner, asked, *epoch));
    return is_met ? note : nullptr;
  };
  auto witness_of = [&](node_id owner) { // Of two unfinished copies, each may be counting on the other.
    const auto* note = met_note(owner);
    if (note == nullptr)
      return is_gone(owner) ? witness::partial : witness::absent;
    return note->complete() ? witness::full : witness::partial;
  };
  if (overlaps_quorums(*ring_, bucket, bucket.present(), quorum_kind::write, owners, witness_of))
    return true;
  if (!v.facts.after_crash)
    return false;
  // After a crash only what every owner had acknowledged must be found. One complete owner has it, and a majority that
  // has crashed together most likely has it too.
  size_t whole = 0;
  auto has_met_zone = true;
  for (auto owner : owners) {
    const auto* note = met_note(owner);
    if (note != nullptr && note->complete() && owner != self_)
      return true;
    whole += note != nullptr && note->whole() ? 1 : 0;
    has_met_zone = has_met_zone && (note != nullptr || distances_.is_remote(owner));
  }
  return whole > owners.size() / 2 || (was_cut_off_ && bucket.zones.n_per_zone != 0 && has_met_zone);
}

/// Does a change of the bucket's numbers make this node meet the other owners although it has the vnode?
bool sync_planner::owner_must_meet(const bucket& bucket, partition_id partition) const {
  if (!ring_->joint() || !bucket.owners_must_meet() || !ring_->owns(self_, partition, bucket))
    return false;
  auto to_be = ring_->also_written(partition, bucket);
  return std::find(to_be.begin(), to_be.end(), self_) != to_be.end();
}

void sync_planner::plan_meeting(own_vnode& v) {
  auto since = ring_->since_of(v.note.id.partition);
  if (!v.note.complete() || !owner_must_meet(*ring_->find_bucket(v.note.id.bucket), v.note.id.partition))
    return v.meets.reset();
  if (!v.meets || v.meets->since != since)
    v.meets = own_vnode::meeting{since, asked_};
  v.meets->met = v.meets->met || has_met_enough(v, v.meets->asked);
}

/// What a change that is paused gives to this node, and was not begun to be copied yet.
bool sync_planner::waits_for_resume(vnode_id vnode) const {
  return ring_->joint() && ring_->job && ring_->job->paused && !owns(self_, vnode);
}

bool sync_planner::plan_incomplete(own_vnode& v, sync_plan& out) {
  std::vector<node_id> sources, incomplete, copies;
  std::set<node_id> unsure;
  bool bootstrapped = false; // With one that told so.
  bool has_damaged = false;  // An owner that still has most of the keys, so nobody may begin with none.
  for (auto owner : holders_of(v.note.id)) {
    const auto* note = owner == self_ ? &v.note : note_of_linked(owner, v.note.id);
    if (note == nullptr || note->role != vnode_role::owner)
      continue;
    if (note->complete())
      sources.push_back(owner);
    if (!owns(owner, v.note.id))
      continue; // It waits for owners.
    if (!note->complete())
      incomplete.push_back(owner);
    if (note->state == vnode_state::catching_up)
      copies.push_back(owner);
    if (note->state == vnode_state::unsure)
      unsure.insert(owner);
    has_damaged |= note->damaged();
    bootstrapped |= note->complete() && note->bootstrapped_with_you;
  }
  auto owners = owners_of(v.note.id);
  auto left = static_cast<size_t>(std::count_if(owners.begin(), owners.end(), [&](auto o) { return !is_gone(o); }));
  auto away = left - std::min(left, incomplete.size());
  if ((bootstrapped && v.note.state == vnode_state::unsure && owns(self_, v.note.id)) ||
      (sources.empty() && is_orphaned(*ring_, v.note.id)))
    out.bootstraps.push_back({v.note.id});
  else if (!sources.empty() && waits_for_resume(v.note.id))
    return false;
  else if (!sources.empty())
    plan_refill(v, sources, false, out);
  else if (v.note.state == vnode_state::unsure && unsure.count(self_) > 0 && !has_damaged &&
           unsure.size() >= needed_for_bootstrap(v.note.id) && !may_be_missed(incomplete, away, w_of(v.note.id)) &&
           !may_be_missed(incomplete, away, most_acknowledged(v.note.id))) {
    out.bootstraps.push_back({v.note.id});
    if (!v.bootstrapped_with) // Else it is being bootstrapped.
      v.bootstrapped_with = std::move(unsure);
  } else if (all_closed(v)) {
    if (!copies.empty())
      plan_refill(v, copies, false, out);
    else if (unsure.size() < owners.size() && !has_damaged) // The last source was lost during a refill.
      out.bootstraps.push_back({v.note.id});
  }
  return false;
}

/// A former owner may have the lost keys too, or an owner that is damaged elsewhere, or one that was restored from a
/// backup and waits for this vnode. Only the refill can tell. A refused one costs a round trip and two writes, and may
/// go on for as long as an owner is dead, so the pause grows to 10 s.
bool sync_planner::plan_damaged(own_vnode& v, std::chrono::nanoseconds now, sync_plan& out) const {
  constexpr std::chrono::milliseconds pause_step{250};
  constexpr size_t pause_steps_max = 40;
  if (std::exchange(v.failures_waited, v.failures) != v.failures)
    v.next_try = now + pause_step * std::min(v.failures, pause_steps_max);
  std::vector<node_id> sources, partial, unfilled;
  for (const auto& [node, p] : peers_)
    if (const auto* note = note_of_linked(node, v.note.id); note != nullptr && note->role != vnode_role::none)
      (note->whole() ? sources : note->gives() || note->damaged() ? partial : unfilled).push_back(node);
  if (!all_closed(v)) // An empty source would make this vnode forget writes that an absent owner can confirm.
    unfilled.clear();
  for (const auto* more : {&partial, &unfilled})
    if (v.failures >= sources.size())
      sources.insert(sources.end(), more->begin(), more->end());
  if (now < v.next_try)
    return false;
  // The last resort takes turns with the others, because its copy may be refused too.
  if (auto last = v.failures > sources.size() && v.failures % 2 == 0 ? last_resort_of(v) : std::nullopt)
    out.refills.push_back(std::move(*last));
  else
    plan_refill(v, std::move(sources), false, out);
  return false;
}

/// A refill from the owner that has every write of this vnode that any other member has. If there is none because
/// another owner is damaged too, the copies are pooled. Nothing: a member is away, so a better copy can still come.
std::optional<refill_task> sync_planner::last_resort_of(const own_vnode& v) const {
  dot_clock elsewhere;
  std::vector<node_id> copies, damaged;
  for (const auto& m : ring_->members) {
    const auto* note = m.id == self_ || is_gone(m.id) ? nullptr : note_of_linked(m.id, v.note.id);
    if (note == nullptr && m.id != self_ && !is_gone(m.id) && (holds(m.id, v.note.id) || !is_linked(m.id)))
      return std::nullopt;
    if (note == nullptr)
      continue;
    elsewhere.join(note->clock);
    if (note->damaged())
      damaged.push_back(m.id);
    if (note->damaged() || (note->role == vnode_role::owner && !note->clock.empty()))
      copies.push_back(m.id);
  }
  elsewhere.meet(v.note.clock);
  for (auto owner : holders_of(v.note.id))
    if (const auto* note = owner == self_ ? nullptr : note_of_linked(owner, v.note.id);
        note != nullptr && !note->damaged() && note->clock.covers(elsewhere))
      return refill_task{v.note.id, owner, false, true};
  if (damaged.empty())
    return std::nullopt;
  return refill_task{v.note.id, damaged.front(), false, false, std::move(copies)};
}

/// With how many others an owner may have acknowledged what must not be missed. Sessions count on what all have.
size_t sync_planner::most_acknowledged(vnode_id vnode) const {
  return ring_->find_bucket(vnode.bucket)->has_sessions() ? owners_of(vnode).size() : w_of(vnode);
}

/// How many owners must be unsure before the vnode may begin with what they have. Never below a majority, and never
/// below W: whoever lost fewer disks than that has lost nothing that was acknowledged, and must find it again.
uint32_t sync_planner::needed_for_bootstrap(vnode_id vnode) const {
  return std::max(static_cast<uint32_t>(owners_of(vnode).size() / 2 + 1), w_of(vnode));
}

/// Those of `here` that have lost a disk may have acknowledged something together with those that are away, which have
/// it still: fewer than W of them have lost it then.
bool sync_planner::may_be_missed(const std::vector<node_id>& here, size_t away, size_t w) const {
  auto is_new = [this](node_id owner) { return planted(bug::meetings_forgotten) || is_new_member(owner); };
  auto lost = here.size() - static_cast<size_t>(std::count_if(here.begin(), here.end(), is_new));
  lost = std::min(lost, w - 1);
  return lost > 0 && w - lost <= away;
}

/// True if a majority remembers the node's present directory, and nobody another one. Vacated members can only object.
bool sync_planner::is_new_member(node_id node) const {
  auto own = known_by(node).own;
  size_t met = 0, witnesses = 0;
  for (const auto& m : ring_->members) {
    witnesses += m.is_vacated() ? 0 : 1;
    const auto& first = known_by(m.id).first;
    auto known = first.find(node);
    if (known == first.end())
      continue;
    if (known->second != own)
      return false;
    met += m.is_vacated() ? 0 : 1;
  }
  return own != 0 && met > witnesses / 2;
}

/// The directory of the first member, while all have the ones that they began with. The disk that was lost last is
/// remembered by some member, unless that has left. It may be a vacated one, so those count: a wrong result refuses
/// valid tokens, but 0 only skips a check.
uint64_t sync_planner::founding() const {
  if (!ring_->removed.empty())
    return 0;
  for (const auto& witness : ring_->members) {
    const auto& first = known_by(witness.id).first;
    for (const auto& m : ring_->members)
      if (auto met = first.find(m.id); met == first.end() || met->second != known_by(m.id).own)
        return 0;
  }
  return known_by(ring_->members.front().id).own;
}

const known_directories& sync_planner::known_by(node_id node) const {
  static const known_directories nothing;
  auto peer = peers_.find(node);
  return node == self_ ? directories_ : peer != peers_.end() ? peer->second.directories : nothing;
}

} // namespace crema::protocol
