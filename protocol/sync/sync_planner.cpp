#include "protocol/sync/sync_planner.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

sync_planner::sync_planner(node_id self, ring_ptr ring, std::chrono::nanoseconds lost_after)
    : self_(self), ring_(std::move(ring)), lost_after_(lost_after) {
  distances_.on_ring(*ring_, self_);
}

void sync_planner::on_ring(ring_ptr ring) {
  auto before = std::exchange(ring_, std::move(ring));
  distances_.on_ring(*ring_, self_);
  for (auto& [id, v] : own_) {
    dirty_.insert(id);
    if (v.bootstrapped_with)
      for (auto b = v.bootstrapped_with->begin(); b != v.bootstrapped_with->end();)
        b = owns(*b, id) ? std::next(b) : v.bootstrapped_with->erase(b);
    // What others had before they knew of this may not be all that a quorum of the owners acknowledged.
    if (v.asked && ring_->since_of(id.partition) > before->since_of(id.partition))
      v.asked = asked_;
  }
  // New holders need the full state. It restarts their waits for lost writes and horizons, so epochs that only move
  // primaries must not cause it.
  if (!ring_->has_placement_of(*before))
    for (auto& [node, p] : peers_)
      p.tell_all = true;
  forget_departed();
}

/// Who is no member any more, and is gone, neither tells nor gets anything again: what it had is not waited for.
void sync_planner::forget_departed() {
  for (auto p = peers_.begin(); p != peers_.end();) {
    if (p->second.linked || (ring_->find(p->first) != nullptr && !is_fenced(p->first))) {
      ++p;
      continue;
    }
    for (const auto& [id, note] : p->second.mirror)
      dirty_.insert(id);
    if (!p->second.mirror.empty())
      for (auto& [id, v] : own_)
        v.waiting.reset();
    unsettled_.reset();
    settled_.erase(p->first);
    times_.erase(p->first);
    p = peers_.erase(p);
  }
}

// -- What is known --------------------------------------------------------------------------------------------------

std::vector<node_id> sync_planner::owners_of(vnode_id vnode) const {
  const auto* bucket = ring_->find_bucket(vnode.bucket);
  if (bucket == nullptr || vnode.partition >= ring_->owners.size())
    return {};
  return ring_->owners_of(vnode.partition, *bucket);
}

std::vector<node_id> sync_planner::holders_of(vnode_id vnode) const {
  const auto* bucket = ring_->find_bucket(vnode.bucket);
  if (bucket == nullptr || vnode.partition >= ring_->owners.size())
    return {};
  return ring_->holders_of(vnode.partition, *bucket);
}

std::vector<node_id> sync_planner::complete_owners(vnode_id vnode) const {
  std::vector<node_id> result;
  auto own = own_.find(vnode);
  for (auto owner : owners_of(vnode)) {
    const auto* note = owner != self_ ? note_of_linked(owner, vnode) : own != own_.end() ? &own->second.note : nullptr;
    if (note != nullptr && note->complete())
      result.push_back(owner);
  }
  return result;
}

std::vector<vnode_id> sync_planner::owned() const {
  std::vector<vnode_id> result;
  for (const auto& [id, v] : own_)
    if (v.note.role == vnode_role::owner)
      result.push_back(id);
  return result;
}

bool sync_planner::owns(node_id node, vnode_id vnode) const {
  const auto* bucket = ring_->find_bucket(vnode.bucket);
  return bucket != nullptr && ring_->owns(node, vnode.partition, *bucket);
}

bool sync_planner::holds(node_id node, vnode_id vnode) const {
  const auto* bucket = ring_->find_bucket(vnode.bucket);
  return bucket != nullptr && ring_->holds(node, vnode.partition, *bucket);
}

/// Owners hear from each other; a fallback tells owners what it holds for them, and they tell it what they have.
bool sync_planner::shared_with(node_id peer, const peer_state& p, const vnode_note& note) const {
  if (holds(peer, note.id))
    return true;
  auto theirs = p.mirror.find(note.id);
  return note.role == vnode_role::owner && theirs != p.mirror.end() && theirs->second.role == vnode_role::temporary;
}

void sync_planner::changed(vnode_id vnode) {
  dirty_.insert(vnode);
  for (auto& [node, p] : peers_)
    p.news.insert(vnode);
}

void sync_planner::set_own(vnode_note note, vnode_facts facts) {
  auto id = note.id;
  auto& v = own_[id];
  v.note = std::move(note);
  v.facts = facts;
  if (facts.has_due_entries)
    with_due_entries_.insert(id);
  else
    with_due_entries_.erase(id);
  if (v.note.role == vnode_role::owner && v.note.clock.has_gaps())
    with_gaps_.insert(id);
  else
    with_gaps_.erase(id);
  if (!v.note.gives())
    v.behind.clear();
  if (v.note.state != vnode_state::catching_up)
    v.asked.reset();
  else if (!v.asked)
    v.asked = asked_;
  changed(id);
}

void sync_planner::remove_own(vnode_id vnode) {
  own_.erase(vnode);
  with_due_entries_.erase(vnode);
  with_gaps_.erase(vnode);
  changed(vnode);
}

void sync_planner::linked(node_id peer) {
  auto& p = peers_[peer];
  p.linked = p.tell_all = true;
  p.heard = false;
  p.answered = 0;
  p.directories.own = 0;
}

void sync_planner::unlinked(node_id peer) {
  peers_[peer].linked = false;
  forget_departed();
}

void sync_planner::begin_mirror(node_id peer, uint64_t incarnation) {
  auto& p = peers_[peer];
  p.heard = true;
  auto restarted = std::exchange(p.incarnation, incarnation) != incarnation;
  if (restarted)
    p.directories.own = 0;
  for (const auto& [id, note] : p.mirror)
    dirty_.insert(id);
  p.mirror.clear();
  times_.erase(peer);
  unsettled_.reset();
  // What it once knew may be lost with its disk, and would be waited for in vain.
  for (auto& [id, v] : own_) {
    v.waiting.reset();
    v.missing.reset();
    if (!v.bootstrapped_with)
      continue;
    if (restarted)
      v.bootstrapped_with->erase(peer);
    else if (v.bootstrapped_with->count(peer) > 0)
      p.news.insert(id);
  }
}

void sync_planner::set_peer(node_id peer, vnode_note note) {
  auto id = note.id;
  auto& p = peers_[peer];
  auto known = p.mirror.find(id);
  if (note.role == vnode_role::temporary && (known == p.mirror.end() || known->second.role != vnode_role::temporary))
    p.news.insert(id); // It has to learn what we have before it can drop its own.
  if (auto own = own_.find(id); own != own_.end()) {
    dirty_.insert(id);
    if (own->second.bootstrapped_with && note.complete())
      own->second.bootstrapped_with->erase(
          peer); // It has begun as well. If it is new once more, it lacks what came since.
  }
  p.mirror[id] = std::move(note);
}

void sync_planner::remove_peer(node_id peer, vnode_id vnode) {
  peers_[peer].mirror.erase(vnode);
  if (own_.count(vnode) > 0)
    dirty_.insert(vnode);
}

void sync_planner::set_peer_time(node_id peer, timestamp latest, uint64_t wall_ms, uint64_t answers, uint64_t epoch) {
  auto& p = peers_[peer];
  p.epoch = epoch;
  if (answers <= asked_)
    p.answered = std::max(p.answered, answers);
  set_time(peer, latest, wall_ms);
}

void sync_planner::set_time(node_id node, timestamp latest, uint64_t wall_ms) {
  auto& t = times_[node];
  t.latest = std::max(t.latest, latest);
  t.wall_ms = wall_ms; // It may go back, and then so must we.
  latest_ms_ = std::max({latest_ms_, wall_ms, to_micros(latest) / 1000});
}

void sync_planner::set_directories(known_directories known) {
  if (known.own == directories_.own && known.first == directories_.first)
    return;
  directories_ = std::move(known);
  for (auto& [node, p] : peers_)
    p.tell_directories = true;
}

void sync_planner::set_peer_directories(node_id peer, const known_directories& known) {
  auto& all = peers_[peer].directories;
  all.own = known.own;
  for (const auto& [node, directory] : known.first)
    if (ring_->find(node) != nullptr)
      all.first.emplace(node, directory);
}

void sync_planner::found_behind(vnode_id vnode, node_id from) {
  auto v = own_.find(vnode);
  if (v == own_.end())
    return;
  if (v->second.behind.insert(from).second) // The catch-up fails, but its source is still good for a refill.
    v->second.failures_past = v->second.failures + 1;
  dirty_.insert(vnode);
}

void sync_planner::found_skewed(vnode_id vnode, node_id from) {
  auto v = own_.find(vnode);
  if (v != own_.end() && v->second.note.state == vnode_state::catching_up)
    found_behind(vnode, from);
}

void sync_planner::refilled(vnode_id vnode) {
  if (auto v = own_.find(vnode); v != own_.end())
    v->second.behind.clear();
}

void sync_planner::failed(vnode_id vnode) {
  auto v = own_.find(vnode);
  if (v != own_.end())
    ++v->second.failures;
}

const vnode_note* sync_planner::mirrored(node_id peer, vnode_id vnode) const {
  auto p = peers_.find(peer);
  if (p == peers_.end())
    return nullptr;
  auto note = p->second.mirror.find(vnode);
  return note == p->second.mirror.end() ? nullptr : &note->second;
}

bool sync_planner::is_linked(node_id peer) const {
  auto p = peers_.find(peer);
  return p != peers_.end() && p->second.linked;
}

/// Null also if the peer is not linked: what it told before may be all it ever will.
const vnode_note* sync_planner::note_of_linked(node_id peer, vnode_id vnode) const {
  return is_linked(peer) ? mirrored(peer, vnode) : nullptr;
}

/// As far as the owner told.
bool sync_planner::has_all(node_id owner, const own_vnode& v) const {
  const auto* note = mirrored(owner, v.note.id);
  return note != nullptr && note->whole() && note->clock.covers(v.note.clock);
}

bool sync_planner::has_news_for(node_id peer, vnode_id vnode, const dot_clock& clock) const {
  const auto* note = mirrored(peer, vnode);
  return note != nullptr && note->gives() && !clock.covers(note->clock);
}

/// A peer's time counts only if the peer has reported all its writes up to that time. By an outdated ring it reports
/// nothing to new owners, and may still take old writes from a fenced member.
std::optional<sync_planner::times> sync_planner::floor() const {
  times result{UINT64_MAX, UINT64_MAX};
  auto epoch_min = ring_->last_fencing();
  for (auto since : ring_->since)
    epoch_min = std::max(epoch_min, since);
  for (const auto& m : ring_->members) {
    if (is_fenced(m.id))
      continue;
    if ((planted(bug::absent_forgotten) || (planted(bug::floor_skips_vacated) && m.is_vacated())) && m.id != self_ &&
        !is_linked(m.id))
      continue;
    if (auto p = peers_.find(m.id); p != peers_.end() && p->second.epoch < epoch_min)
      return std::nullopt;
    auto t = times_.find(m.id);
    if (t == times_.end())
      return std::nullopt;
    result.latest = std::min(result.latest, t->second.latest);
    result.wall_ms = std::min(result.wall_ms, t->second.wall_ms);
  }
  return result;
}

timestamp sync_planner::newest_peer_time() const {
  timestamp newest = 0;
  for (const auto& [node, t] : times_)
    newest = node == self_ ? newest : std::max(newest, t.latest);
  return newest;
}

// -- What follows from it -------------------------------------------------------------------------------------------

sync_plan sync_planner::plan(std::chrono::nanoseconds now, const hold_back* hold) {
  constexpr std::chrono::seconds links_made_within{3};
  first_plan_at_ = first_plan_at_.value_or(now);
  is_starting_ = now < *first_plan_at_ + links_made_within;
  sync_plan out;
  auto all = floor();
  out.expired_ms = all ? all->wall_ms : 0;
  auto look_at = dirty_;
  look_at.insert(with_due_entries_.begin(), with_due_entries_.end());
  look_at.insert(with_gaps_.begin(), with_gaps_.end());
  for (auto id : look_at) {
    auto found = own_.find(id);
    if (found == own_.end()) {
      dirty_.erase(id);
      continue;
    }
    auto& v = found->second;
    if (ring_->find_bucket(id.bucket) == nullptr)
      continue; // The shard knows another ring.
    bool done = v.note.role == vnode_role::temporary ? plan_temporary(v, out)
                : is_whole(v.note.state)             ? plan_owner(v, hold, out)
                : v.note.damaged()                   ? plan_damaged(v, now, out)
                                                     : plan_incomplete(v, out);
    plan_meeting(v);
    done = done && (!v.meets || v.meets->met);
    if (v.note.whole())
      plan_settling(v, all, out);
    plan_closing(v, now, out);
    if (v.note.role == vnode_role::owner)
      note_difference(v, now);
    if (done)
      dirty_.erase(id);
    else
      dirty_.insert(id);
  }
  look_what_is_settled(all);
  return out;
}

// -- What peers are told --------------------------------------------------------------------------------------------

/// Only who has spoken over this link is known to be the process that it was.
vnode_note sync_planner::note_for(node_id peer, const peer_state& p, const own_vnode& v) const {
  auto note = v.note;
  note.bootstrapped_with_you =
      p.heard && note.complete() && v.bootstrapped_with && v.bootstrapped_with->count(peer) > 0;
  return note;
}

sync_news sync_planner::take_news(node_id peer) {
  sync_news out;
  auto& p = peers_[peer];
  out.full = p.tell_all;
  if (p.tell_all) {
    for (const auto& [id, v] : own_)
      if (shared_with(peer, p, v.note))
        out.changed.push_back(note_for(peer, p, v));
  } else {
    for (auto id : p.news) {
      auto v = own_.find(id);
      if (v == own_.end())
        out.gone.push_back(id);
      else if (shared_with(peer, p, v->second.note))
        out.changed.push_back(note_for(peer, p, v->second));
    }
  }
  if (p.tell_all || p.tell_directories)
    out.directories = directories_;
  p.tell_all = p.tell_directories = false;
  p.news.clear();
  return out;
}

} // namespace crema::protocol
