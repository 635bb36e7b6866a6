#include "protocol/topology/proposer_choice.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

size_t majority_of_voters(const ring& known) {
  auto voters = count_if(known.members, [](const member& m) { return m.votes(); });
  return static_cast<size_t>(voters) / 2 + 1;
}

} // namespace

void proposer_choice::on_epoch() {
  turn_.reset();
  attempts_.clear();
}

void proposer_choice::on_attempt(node_id peer, bool is_second_phase, monotonic now) {
  if (peer < self_)
    attempts_.try_emplace({peer, is_second_phase}, now);
}

bool proposer_choice::yields(monotonic now) const {
  return any_of(attempts_, [&](const auto& x) {
    auto peer = peers_.find(x.first.first);
    return now < x.second + 2 * times_.turn && peer != peers_.end() && now < peer->second.heard + times_.turn;
  });
}

std::optional<proposer_choice::choice> proposer_choice::for_own(const ring& known, const std::set<node_id>& suspects,
                                                                monotonic now) {
  constexpr size_t growth_max = 4;
  auto voters_heard = count_if(
      known.members, [&](const member& m) { return m.votes() && (m.id == self_ || heard(m.id, now) != nullptr); });
  if (static_cast<size_t>(voters_heard) < majority_of_voters(known))
    return std::nullopt;
  if (!turn_ || now > turn_->asked + times_.turn) {
    turn_ = {now, now};
    if (now > passed_over_until_)
      passed_over_.clear();
  }
  turn_->asked = now;
  if (!yields(now) &&
      now > turn_->began + times_.turn * static_cast<int>(std::min(passed_over_.size() + 1, growth_max))) {
    turn_->began = now;
    passed_over_until_ = now + passed_over_for;
    if (auto failed = first_candidate(known, suspects, now))
      passed_over_.insert(*failed);
    else
      passed_over_.clear();
  }
  return choice{first_candidate(known, suspects, now).value_or(self_), !passed_over_.empty()};
}

node_id proposer_choice::for_peer(const ring& known, const std::set<node_id>& suspects, monotonic now) const {
  return std::min(self_, first_candidate(known, suspects, now).value_or(self_));
}

roles_by_vnode proposer_choice::trusted(const ring& known, roles_by_vnode requested, monotonic now) const {
  auto is_on_time = [&](node_id node) {
    const auto* peer = heard(node, now);
    return node == self_ || (peer != nullptr && !peer->is_late);
  };
  std::erase_if(requested, [&](const auto& x) {
    auto before = known.roles.find(x.first);
    return x.second.in_sync.size() == 1 && !is_on_time(x.second.primary) && before != known.roles.end() &&
           any_of(before->second.in_sync, is_on_time);
  });
  return requested;
}

const proposer_choice::peer_report* proposer_choice::heard(node_id peer, monotonic now) const {
  auto found = peers_.find(peer);
  return found != peers_.end() && now <= found->second.heard + times_.silence_max ? &found->second : nullptr;
}

std::optional<node_id> proposer_choice::first_candidate(const ring& known, const std::set<node_id>& suspects,
                                                        monotonic now) const {
  auto majority = majority_of_voters(known);
  for (const auto& m : known.members) {
    if (!m.votes() || passed_over_.contains(m.id))
      continue;
    const auto* peer = heard(m.id, now);
    if (m.id == self_ ||
        (peer != nullptr && peer->collects && peer->reached + 1 >= majority && !suspects.contains(m.id)))
      return m.id;
  }
  return std::nullopt;
}

} // namespace crema::protocol
