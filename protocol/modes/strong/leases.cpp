#include "protocol/modes/strong/leases.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace crema::protocol::strong {

node_leases::node_leases(node_id self, const lease_times& times, uint64_t epoch, lease_instant now)
    : self_(self), times_(times), epoch_(epoch), begun_(now), next_lease_request_(now) {}

void node_leases::on_epoch(uint64_t epoch) { epoch_ = std::max(epoch_, epoch); }

node_leases::peer& node_leases::of(node_id node) {
  auto [found, is_new] = peers_.try_emplace(node);
  if (is_new)
    found->second.spoke = begun_;
  return found->second;
}

void node_leases::on_tick(lease_instant now) {
  if (has_stood_still(now))
    awake_since_ = now;
  if (!ticked_ || adopting_ < *ticked_ || has_stood_still(now)) {
    adoption_began_ = now;
  } else if (now > adoption_began_ + times_.lease) {
    patience_ =
        std::min<std::chrono::nanoseconds>(patience_ + (now - *ticked_) * patience_factor, lease_times::adoption_max);
    patient_until_ = now + patience_kept;
  }
  if (now > patient_until_)
    patience_ = {};
  ticked_ = now;
}

bool node_leases::lease_request_is_due(lease_instant now) {
  if (now < next_lease_request_)
    return false;
  next_lease_request_ = now + times_.lease_request();
  return true;
}

std::chrono::nanoseconds node_leases::on_answer(node_id from, lease_instant sent, lease_instant now) {
  auto& answered = of(from).answered;
  auto before = answered.value_or(sent);
  auto was_awaited = answered && before < sent && sent <= before + times_.lease; // Else this node had stopped asking.
  auto lapse = was_awaited && has_lapsed(from, before, now) ? now - before : std::chrono::nanoseconds{};
  answered = std::max(before, planted(bug::lease_from_answer) ? now : sent);
  return lapse;
}

bool node_leases::may_count_on(node_id node, lease_instant now) const {
  auto found = peers_.find(node);
  return node == self_ ||
         (found != peers_.end() && found->second.answered && now < *found->second.answered + times_.lease);
}

link_pace node_leases::pace_of(node_id node) const {
  auto found = peers_.find(node);
  return found != peers_.end() ? found->second.pace : link_pace{};
}

bool node_leases::is_heard(node_id node, lease_instant now) const {
  auto found = peers_.find(node);
  return found != peers_.end() && speaks(found->second, now);
}

bool node_leases::is_unheard(lease_instant now) const {
  return none_of(peers_, [&](const auto& x) { return may_count_on(x.first, now); }) &&
         count_if(peers_, [&](const auto& x) { return speaks(x.second, now); }) > 1;
}

bool node_leases::hears_nobody(lease_instant now) const {
  lease_instant last{};
  for (const auto& [node, x] : peers_)
    last = std::max(last, x.spoke);
  auto spoke_until_then = [&](const auto& x) { return !x.second.unlinked && last <= x.second.spoke + times_.lease; };
  return now > std::max(last, awake_since_) + times_.failover * 2 / 3 && count_if(peers_, spoke_until_then) > 1;
}

bool node_leases::has_lapsed(node_id node, lease_instant since, lease_instant now) const {
  since = std::max(since, awake_since_);
  if (auto found = peers_.find(node); found != peers_.end()) {
    since = std::max(since, found->second.answered.value_or(since));
    if (speaks(found->second, now)) { // The peer is alive, so the fault may be this node's.
      since = found->second.pace.is_excused ? now : std::max(since, adopting_);
      if (now > since + times_.lapse() && is_unheard(now))
        since += std::chrono::seconds{1}; // By then, heartbeats have shown whether the links are late.
    }
    if (!found->second.unlinked && found->second.pace.peer < peer_pace::slow)
      since += patience_;
  }
  return node != self_ && now > since + times_.lapse() && !has_stood_still(now);
}

node_leases::response node_leases::on_lease_request(node_id from, uint64_t epoch, lease_instant now,
                                                    std::chrono::milliseconds lease) {
  assert(epoch <= epoch_);
  auto& x = of(from);
  if (x.pace.peer >= peer_pace::slow)
    return response::silence;
  if (epoch < epoch_ && !planted(bug::old_lease_request_answered)) {
    if (std::exchange(x.old_epoch, epoch) != epoch)
      x.old_since = now;
    if (now < x.old_since + lease_times::adoption_max) // Deposing it would make another ring for it to adopt.
      x.spoke = now;
    return response::newer_ring;
  }
  x.spoke = now;
  auto fencing_vote = x.fencing_votes.find(self_);
  if (fencing_vote != x.fencing_votes.end() && fencing_vote->second.epoch == epoch_ && !planted(bug::vote_broken))
    return response::silence;
  x.granted[epoch] = std::max(x.granted[epoch], now + lease_times::by_any_clock(lease));
  while (now > x.granted.begin()->second)
    x.granted.erase(x.granted.begin());
  return response::answer;
}

lease_instant node_leases::granted_until(node_id node, uint64_t epoch) const {
  lease_instant until = begun_ + lease_times::by_any_clock(lease_times::lease_max); // By the process before this one.
  if (auto found = peers_.find(node); found != peers_.end())
    for (const auto& [known, ends] : found->second.granted)
      if (known < epoch)
        until = std::max(until, ends);
  return until;
}

bool node_leases::is_free_of(node_id node, uint64_t epoch, lease_instant now) const {
  return now > granted_until(node, epoch) || planted(bug::deposed_forgotten);
}

std::vector<node_id> node_leases::cast_fencing_votes(const std::vector<node_id>& members, lease_instant now) {
  if (hears_nobody(now))
    doubts_until_ = now + self_doubt;
  std::vector<node_id> against;
  for (auto node : members) {
    if (node == self_)
      continue;
    auto& x = of(node);
    if (x.pace.avoids_self && x.pace.peer < peer_pace::slow && !x.unlinked)
      continue; // Its heartbeats say that the silence is this node's fault.
    auto is_given_up = x.unlinked || x.pace.peer >= peer_pace::slow; // Only its lease has to end.
    auto silence =
        is_given_up ? std::chrono::nanoseconds{lease_times::by_any_clock(times_.lease)} : times_.failover + patience_;
    auto due = std::max(std::max(x.spoke, awake_since_) + silence, granted_until(node, UINT64_MAX));
    if (!is_given_up)
      due = std::clamp(doubts_until_, due, due + self_doubt);
    if (now > (planted(bug::vote_early) ? x.spoke + times_.lease / 2 : due))
      x.fencing_votes[self_].epoch = epoch_; // The vote stands until the next epoch, even if the peer speaks again.
    if (auto fencing_vote = x.fencing_votes.find(self_);
        fencing_vote != x.fencing_votes.end() && fencing_vote->second.epoch == epoch_)
      against.push_back(node);
  }
  return against;
}

void node_leases::on_fencing_vote(node_id from, node_id against, uint64_t epoch, lease_instant now) {
  auto& fencing_vote = of(against).fencing_votes[from];
  if (epoch >= fencing_vote.epoch)
    fencing_vote = {epoch, now};
}

std::set<node_id> node_leases::agree_against(node_id silent, lease_instant now) const {
  std::set<node_id> result;
  if (auto found = peers_.find(silent); found != peers_.end())
    for (const auto& [node, x] : found->second.fencing_votes)
      if ((x.epoch == epoch_ || planted(bug::vote_kept)) && (node == self_ || now < x.heard + times_.lease))
        result.insert(node);
  return result;
}

} // namespace crema::protocol::strong
