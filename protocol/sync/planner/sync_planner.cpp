#include "protocol/sync/planner/sync_planner.hpp"

#include <utility>

namespace crema::protocol {

sync_planner::sync_planner(node_id self, ring_ptr ring, std::chrono::nanoseconds lost_after) : lost_after_(lost_after) {
  m_.self = self;
  m_.ring = std::move(ring);
  m_.distances.on_ring(*m_.ring, self);
}

sync_plan sync_planner::plan(std::chrono::nanoseconds now, const hold_back* hold) {
  constexpr std::chrono::seconds links_made_within{3};
  first_plan_at_ = first_plan_at_.value_or(now);
  m_.is_starting = now < *first_plan_at_ + links_made_within;
  sync_plan out;
  auto floor = time_floor(m_);
  out.expired_ms = floor ? floor->wall_ms : 0;
  auto look_at = std::exchange(dirty_, {});
  look_at.insert(watched_.begin(), watched_.end());
  for (auto id : look_at) {
    auto found = m_.own.find(id);
    if (found == m_.own.end() || m_.ring->find_bucket(id.bucket) == nullptr)
      continue; // If the shard has a newer ring, on_ring() will mark the vnode again.
    const auto& v = found->second;
    auto& planners = planners_.at(id);
    auto is_done = plan_copies(v, now, hold, out);
    if (!planners.opening.meet_owners(m_, v) || !is_done)
      dirty_.insert(id);
    if (v.whole())
      planners.collection.plan(m_, v, floor, out);
    planners.gaps.plan(m_, v, now, lost_after_, out);
    if (v.role == vnode_role::owner)
      lags_.update(m_, v, now);
  }
  lags_.advance_settled(m_, floor);
  return out;
}

bool sync_planner::plan_copies(const own_vnode& v, std::chrono::nanoseconds now, const hold_back* hold,
                               sync_plan& out) {
  auto& x = planners_.at(v.id);
  if (v.role == vnode_role::temporary)
    return plan_hint_drop(m_, v, out);
  if (v.damaged())
    x.transfers.plan_damaged(m_, v, now, out);
  else if (!is_whole(v.state))
    x.transfers.plan_refill(m_, v, x.opening.plan_unfilled(m_, v, out), out);
  else if (auto need = x.transfers.plan_whole(m_, v, hold, out); v.state == vnode_state::complete)
    return need == transfer_planner::need::nothing;
  else if (need != transfer_planner::need::refill)
    x.opening.plan_opening(m_, v, out);
  return false;
}

void sync_planner::on_ring(ring_ptr ring) {
  auto before = std::exchange(m_.ring, std::move(ring));
  m_.distances.on_ring(*m_.ring, m_.self);
  for (auto& [id, x] : planners_) {
    dirty_.insert(id);
    x.opening.on_ring(m_, id, *before);
  }
  // New holders need the full state. It restarts their waits for lost writes and horizons, so epochs that only move
  // primaries must not cause it.
  if (!m_.ring->has_placement_of(*before))
    for (auto& [node, x] : untold_)
      x.all = true;
  forget_departed();
}

/// A removed or expelled member that is no longer linked will never report again, so its writes are not waited for.
void sync_planner::forget_departed() {
  for (auto p = m_.peers.begin(); p != m_.peers.end();) {
    if (p->second.linked || (m_.ring->find(p->first) != nullptr && !m_.is_expelled(p->first))) {
      ++p;
      continue;
    }
    for (const auto& [id, note] : p->second.notes)
      dirty_.insert(id);
    if (!p->second.notes.empty())
      for (auto& [id, x] : planners_)
        x.collection.restart_round();
    lags_.restart_round();
    m_.times.erase(p->first);
    p = m_.peers.erase(p);
  }
}

void sync_planner::forget_lost_dots(node_id node, const vnode_note& next) {
  const auto* before = node == m_.self ? m_.note_of(node, next.id) : m_.mirrored(node, next.id);
  if (before == nullptr || !before->damaged() || next.clock.covers(before->clock))
    return;
  lags_.restart_round();
  if (auto x = planners_.find(next.id); x != planners_.end())
    x->second.collection.restart_round();
}

void sync_planner::changed(vnode_id vnode) {
  dirty_.insert(vnode);
  for (auto& [node, x] : untold_)
    x.vnodes.insert(vnode);
}

void sync_planner::set_own(vnode_note note, vnode_facts facts) {
  auto id = note.id;
  forget_lost_dots(m_.self, note);
  const auto& v = m_.own[id] = own_vnode{std::move(note), facts};
  if (facts.has_due_entries || (v.role == vnode_role::owner && v.clock.has_gaps()))
    watched_.insert(id);
  else
    watched_.erase(id);
  auto& x = planners_[id];
  if (!v.gives())
    x.transfers.forget_behind();
  x.opening.on_report(m_, v);
  changed(id);
}

void sync_planner::remove_own(vnode_id vnode) {
  m_.own.erase(vnode);
  planners_.erase(vnode);
  lags_.forget(vnode);
  watched_.erase(vnode);
  changed(vnode);
}

void sync_planner::set_time(node_id node, timestamp latest, uint64_t wall_ms) {
  auto& t = m_.times[node];
  t = {std::max(t.latest, latest), wall_ms}; // If the wall clock is set back, expiry must follow it.
  m_.latest_ms = std::max({m_.latest_ms, wall_ms, to_micros(latest) / 1000});
}

void sync_planner::set_directories(known_directories known) {
  if (known.own == m_.directories.own && known.first == m_.directories.first)
    return;
  m_.directories = std::move(known);
  for (auto& [node, x] : untold_)
    x.directories = true;
}

void sync_planner::linked(node_id peer) {
  auto& p = m_.peers[peer];
  p.linked = true;
  p.heard = false;
  p.answered = p.directories.own = 0;
  tell_all(peer);
}

void sync_planner::unlinked(node_id peer) {
  m_.peers[peer].linked = false;
  untold_.erase(peer);
  forget_departed();
}

void sync_planner::set_disk_full(bool any_is_full) {
  if (std::exchange(m_.has_full_disk, any_is_full) != any_is_full && m_.ring->joint())
    for (const auto& [id, v] : m_.own)
      dirty_.insert(id);
}

void sync_planner::begin_mirror(node_id peer, uint64_t incarnation) {
  auto& p = m_.peers[peer];
  p.heard = true;
  auto restarted = std::exchange(p.incarnation, incarnation) != incarnation;
  if (restarted)
    p.directories.own = 0;
  for (const auto& [id, note] : std::exchange(p.notes, {}))
    dirty_.insert(id);
  m_.times.erase(peer);
  lags_.restart_round();
  for (auto& [id, x] : planners_) {
    x.collection.restart_round();
    x.gaps.restart_wait();
    if (restarted)
      x.opening.forget_partner(peer);
    else if (x.opening.has_bootstrapped_with(peer))
      untold_[peer].vnodes.insert(id);
  }
}

void sync_planner::set_peer(node_id peer, vnode_note note) {
  auto id = note.id;
  forget_lost_dots(peer, note);
  const auto* known = m_.mirrored(peer, id);
  if (note.role == vnode_role::temporary && (known == nullptr || known->role != vnode_role::temporary))
    untold_[peer].vnodes.insert(id); // A fallback needs this node's clock before it can drop its hints.
  if (auto x = planners_.find(id); x != planners_.end()) {
    dirty_.insert(id);
    if (note.complete())
      x->second.opening.forget_partner(peer);
  }
  m_.peers[peer].notes[id] = std::move(note);
}

void sync_planner::remove_peer(node_id peer, vnode_id vnode) {
  m_.peers[peer].notes.erase(vnode);
  if (m_.own.contains(vnode))
    dirty_.insert(vnode);
}

void sync_planner::set_peer_directories(node_id peer, const known_directories& known) {
  auto& all = m_.peers[peer].directories;
  all.own = known.own;
  for (const auto& [node, directory] : known.first)
    if (m_.ring->find(node) != nullptr)
      all.first.emplace(node, directory);
}

void sync_planner::set_peer_time(node_id peer, timestamp latest, uint64_t wall_ms, uint64_t answers, uint64_t epoch) {
  auto& p = m_.peers[peer];
  p.epoch = epoch;
  if (answers <= m_.asked)
    p.answered = std::max(p.answered, answers);
  set_time(peer, latest, wall_ms);
}

void sync_planner::found_behind(vnode_id vnode, node_id from) {
  if (auto x = planners_.find(vnode); x != planners_.end()) {
    x->second.transfers.on_behind(from);
    dirty_.insert(vnode);
  }
}

void sync_planner::found_skewed(vnode_id vnode, node_id from) {
  if (const auto* v = m_.note_of(m_.self, vnode); v != nullptr && v->state == vnode_state::catching_up)
    found_behind(vnode, from);
}

void sync_planner::refilled(vnode_id vnode) {
  if (auto x = planners_.find(vnode); x != planners_.end())
    x->second.transfers.forget_behind();
}

void sync_planner::failed(vnode_id vnode) {
  if (auto x = planners_.find(vnode); x != planners_.end())
    x->second.transfers.on_failure();
}

void sync_planner::synced(vnode_id vnode, node_id from) {
  if (auto x = planners_.find(vnode); x != planners_.end())
    x->second.transfers.on_success(m_.distances.rank(from));
}

void sync_planner::gaps_may_fill() {
  for (auto id : watched_)
    planners_.at(id).gaps.restart_wait();
}

/// Holders hear about a vnode from every node that has it. A fallback hears about it from the owners.
sync_news sync_planner::take_news(node_id peer) {
  auto due = std::exchange(untold_[peer], {});
  sync_news out{due.all, {}, {}, due.all || due.directories ? std::optional{m_.directories} : std::nullopt};
  auto add = [&, heard = m_.peers[peer].heard](const vnode_note& v) {
    const auto* theirs = m_.mirrored(peer, v.id);
    if (m_.holds(peer, v.id) || (v.role == vnode_role::owner && theirs && theirs->role == vnode_role::temporary))
      // Only a report over this link shows that the peer has not restarted since the bootstrap.
      out.changed.emplace_back(v).bootstrapped_with_you =
          heard && v.complete() && planners_.at(v.id).opening.has_bootstrapped_with(peer);
  };
  if (due.all)
    for (const auto& [id, v] : m_.own)
      add(v);
  else
    for (auto id : due.vnodes)
      m_.own.count(id) > 0 ? add(m_.own.at(id)) : out.gone.push_back(id);
  return out;
}

/// A restore has lost only the writes that every member has lost.
settled_writes sync_planner::settled() const {
  auto result = settled_here();
  for (const auto& x : m_.ring->members) {
    if (x.id == m_.self || m_.is_expelled(x.id))
      continue;
    auto found = m_.peers.find(x.id);
    auto told = found != m_.peers.end() ? found->second.settled : settled_writes{};
    result.until = std::min(result.until, told.until);
    result.restored.newest = std::max(result.restored.newest, told.restored.newest);
    result.restored.when = std::min(result.restored.when, told.restored.when);
  }
  return result;
}

bool sync_planner::waits_for_round_of(node_id peer) const {
  return any_of(planners_, [&](const auto& x) { return x.second.opening.waits_for(m_, x.first, peer); });
}

sync_planner::progress sync_planner::moving() const {
  progress result;
  for (const auto& bucket : m_.ring->buckets)
    for (uint32_t i = 0; m_.ring->joint() && i < m_.ring->partitions() && !bucket.has_primaries(); ++i) {
      vnode_id id{bucket.id, static_cast<partition_id>(i)};
      auto must_meet = owner_must_meet(m_, id);
      if (!must_meet && (m_.owns(m_.self, id) || !m_.holds(m_.self, id)))
        continue;
      ++result.to_get;
      auto since = m_.ring->since_of(id.partition);
      if (auto v = m_.own.find(id); v != m_.own.end() && v->second.complete())
        result.got += must_meet ? planners_.at(id).opening.has_met(since) : v->second.facts.epoch >= since;
    }
  for (const auto& [id, v] : m_.own)
    result.former += v.role == vnode_role::temporary ? 1 : 0;
  return result;
}

} // namespace crema::protocol
