#include "protocol/sync/hold_back/hold_back.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

namespace {

dot_clock joined_with_entry(const hold_back::clocks& all, vnode_id vnode, dot_clock clock) {
  if (auto found = all.find(vnode); found != all.end())
    clock.join(found->second);
  return clock;
}

} // namespace

hold_back::hold_back(node_id self, ring_ptr ring) : self_(self), ring_(std::move(ring)) { update_members(); }

void hold_back::update_members() {
  auto before = std::exchange(held_zones_, {});
  own_.up = own_.held = remote_ = {};
  const auto* self = ring_->find(self_);
  if (self == nullptr || none_of(ring_->buckets, is_held_back))
    return;
  std::set<std::string> heard;
  for (const auto& m : ring_->members)
    if (m.id == self_ || peers_.contains(m.id)) {
      own_.up.add(m.id);
      heard.insert(m.zone);
    }
  for (const auto& m : ring_->members) {
    if (m.zone == self->zone)
      continue;
    remote_.add(m.id);
    if (!heard.contains(m.zone) || before.contains(m.zone)) {
      held_zones_.insert(m.zone);
      own_.held.add(m.id);
    }
  }
}

void hold_back::forget_reports() {
  reports_.clear();
  summary_time_ = 0;
  own_.has_gathered = false;
}

void hold_back::forget_writes() {
  forget_reports();
  pages_.clear();
  deltas_.clear();
  bytes_ = 0;
}

bool hold_back::on_ring(ring_ptr ring) {
  auto before = std::exchange(ring_, std::move(ring));
  if (ring_->has_placement_of(*before))
    return false;
  std::erase_if(down_, [&](const auto& x) { return ring_->find(x.first) == nullptr; });
  update_members();
  forget_writes(); // Replicas would refuse some of them as stale.
  return true;
}

bool hold_back::on_liveness(node_id peer, bool is_up, uint64_t asked) {
  if (is_up)
    down_.erase(peer);
  else
    down_[peer] = asked;
  if (is_up ? !peers_.try_emplace(peer).second : peers_.erase(peer) == 0)
    return false;
  update_members();
  auto has_lost_source = !is_up && holds(peer);
  has_lost_source ? forget_writes() : forget_reports();
  return has_lost_source;
}

/// Older rounds prove nothing, because a link delivers them when it recovers from a cut.
void hold_back::on_round(node_id peer, uint64_t answers) {
  if (auto down = down_.find(peer); down == down_.end() || answers <= down->second || !peers_.try_emplace(peer).second)
    return;
  update_members();
  forget_reports();
}

void hold_back::on_note(node_id peer, const site_note& note) {
  if (auto found = peers_.find(peer); found != peers_.end())
    found->second = note;
}

/// A peer that hears other members than this node may still skip deltas, or make summaries that leave this zone out.
void hold_back::on_report(node_id peer, timestamp time, clocks theirs) {
  constexpr size_t kept_max = 2; // The deltas of the newest report may still be on their way.
  auto note = peers_.find(peer);
  if (note == peers_.end() || !(note->second.up == own_.up)) {
    reports_.erase(peer);
    return;
  }
  auto& kept = reports_[peer];
  if (kept.empty())
    summary_time_ = std::max(summary_time_, note->second.summary_time);
  for (auto& [vnode, clock] : theirs)
    clock.subtract(with_pages(vnode, {}));
  kept.push_back({time, std::move(theirs)});
  if (kept.size() > kept_max)
    kept.pop_front();
}

void hold_back::add_page(vnode_id vnode, const dot_clock& dots, size_t bytes) {
  pages_[vnode].join(dots);
  bytes_ += bytes;
}

void hold_back::add_delta(vnode_id vnode, const dot& id, size_t bytes) {
  deltas_[vnode].add(id);
  bytes_ += bytes;
}

dot_clock hold_back::with_pages(vnode_id vnode, dot_clock clock) const {
  return joined_with_entry(pages_, vnode, std::move(clock));
}

dot_clock hold_back::with_deltas(vnode_id vnode, dot_clock clock) const {
  return joined_with_entry(deltas_, vnode, std::move(clock));
}

/// A page can bring values that are newer than any report. Only a report that needs no further page shows that the
/// deltas continue the pages without a gap. A slow peer that requests leave out sends no deltas, so its pages suffice.
void hold_back::compare(const clocks& applied) {
  auto is_level = [&](const auto& peer) {
    auto sends_deltas = !down_.contains(peer.first);
    auto has_all = [&](const auto& x) {
      auto held = with_deltas(x.first, sends_deltas ? dot_clock{} : with_pages(x.first, {}));
      return joined_with_entry(applied, x.first, std::move(held)).covers(x.second);
    };
    auto is_covered = [&](const report& r) { return r.time >= summary_time_ && all_of(r.unfetched, has_all); };
    auto kept = reports_.find(peer.first);
    return !holds(peer.first) || (kept != reports_.end() && any_of(kept->second, is_covered));
  };
  own_.has_gathered = is_gathering() && all_of(peers_, is_level);
}

/// Also true if a neighbour applies the writes already, because its readers then need those that this node holds.
bool hold_back::has_zone_gathered() const {
  node_set returned;
  for (const auto& [peer, note] : peers_)
    if (holds(peer))
      returned.add(peer);
  auto have_all = own_.has_gathered;
  for (const auto& [peer, note] : peers_) {
    if (remote_.contains(peer) || !own_.up.contains(peer))
      continue;
    if (note.up.intersects(returned) && !note.held.intersects(returned))
      return true;
    have_all = have_all && note.has_gathered;
  }
  return have_all;
}

hold_back::verdict hold_back::decide(std::chrono::nanoseconds now) {
  if (!is_gathering()) {
    gathers_since_.reset();
    if (bytes_ == 0)
      return verdict::keep;
    forget_writes();
    return verdict::discard;
  }
  gathers_since_ = gathers_since_.value_or(now);
  if (bytes_ <= bytes_max() && now < *gathers_since_ + gathering_max() && !has_zone_gathered())
    return verdict::keep;
  gathers_since_.reset();
  held_zones_.clear();
  update_members();
  forget_writes();
  return verdict::apply;
}

bool hold_back::separates(node_id source, node_id target) const {
  auto note = peers_.find(target);
  return holds(source) != holds(target) || (note != peers_.end() && note->second.held.contains(source));
}

std::optional<bool> hold_back::is_cut_off() const {
  auto hears_other_zone = [this](const auto& peer) { return peer.second.up.intersects(remote_); };
  if (remote_.empty() || own_.up.intersects(remote_) || any_of(peers_, hears_other_zone))
    return false;
  if (any_of(peers_, [](const auto& peer) { return peer.second.up.empty(); }))
    return std::nullopt;
  return true;
}

} // namespace crema::protocol
