#include "actors/gossiper/pace_keeper.hpp"

#include <utility>

namespace crema {

using protocol::peer_pace;

pace_keeper::pace_keeper(env_ptr env)
    : env_(std::move(env)), ring_(env_->first_ring),
      times_(protocol::strong::lease_times::for_failover(env_->config.peers.failover)), judge_(env_->self, limits()) {
  on_ring(ring_);
}

protocol::slow_peers::limits pace_keeper::limits() const {
  // A request across partitions needs several round trips within five seconds, however long the leases are.
  constexpr std::chrono::milliseconds slow_max{600}, down_min{750};
  const auto& config = env_->config;
  return {config.peers.heartbeat, ring_->roles.empty() ? slow_max : std::min(times_.round_trip_max(), slow_max),
          std::max<monotonic>(down_min, std::min(config.read_timeout, config.write_timeout) * 3 / 4),
          config.peers.suspect_after, times_.failover / 8};
}

void pace_keeper::on_ring(protocol::ring_ptr ring) {
  for (const auto& m : ring_->members)
    if (ring->find(m.id) == nullptr)
      judge_.forget(m.id);
  ring_ = std::move(ring);
  const auto* own = ring_->find(env_->self);
  std::set<node_id> voters, remote;
  for (const auto& m : ring_->members) {
    if (m.votes())
      voters.insert(m.id);
    if (own != nullptr && m.zone != own->zone)
      remote.insert(m.id);
  }
  judge_.set_voters(std::move(voters));
  judge_.set_remote(std::move(remote));
}

bool pace_keeper::on_heartbeat(const heartbeat& h, monotonic now) {
  narrow_.on_backlog(h.from, h.pace.backlog_rate, now);
  auto round_trip = h.heard != 0 ? std::max(now - monotonic{h.heard}, monotonic{}) : monotonic{};
  env_->shared.write().condition.note_round_trip(h.from, round_trip);
  narrow_.on_heartbeat(h.from, round_trip, h.wants_padding ? 0 : h.padding.size());
  if (h.wants_padding)
    echoes_[h.from] = h.padding.size();
  auto shows_life = judge_.on_heartbeat(
      h.from, {monotonic{h.time}, round_trip, h.pace, narrow_.narrow_rate(h.from), h.leaves_verdict}, now);
  if (judge_.was_just_late(h.from, now)) // A peer that returns from a pause counts as up before the next tick.
    late_.insert(h.from);
  return shows_life;
}

void pace_keeper::measure_backlogs(monotonic now) {
  auto elapsed_ms = std::max<int64_t>((now - std::exchange(ticked_, now)) / std::chrono::milliseconds{1}, 1);
  env_->shared.write().condition.change(
      [this](auto& board) { backlog_rates_ = std::exchange(board.backlog_bytes, {}); });
  for (auto& [node, rate] : backlog_rates_) {
    rate = rate * 1000 / static_cast<uint64_t>(elapsed_ms);
    narrow_.on_backlog(node, rate, now);
  }
}

void pace_keeper::on_tick(monotonic now) {
  measure_backlogs(now);
  late_ = judge_.late_peers(now);
  probes_ = narrow_.on_tick(judge_.heard_voters(now), late_, judge_.peers_needed(), now);
  update_verdicts(now);
}

void pace_keeper::on_lapse(node_id node, monotonic length, monotonic now) {
  judge_.on_lapse(node, length, now);
  update_verdicts(now);
}

void pace_keeper::update_verdicts(monotonic now) {
  auto may_be_narrow = judge_.peers_needed() > 0 && narrow_.all_may_be_narrow();
  judge_.set_limits(limits());
  if (auto before = std::exchange(verdicts_, judge_.on_tick(now, may_be_narrow)); !before.empty() || !verdicts_.empty())
    tell_verdicts(before, now);
}

void pace_keeper::tell_verdicts(const std::map<node_id, verdict>& before, monotonic now) {
  env_->shared.write().leases.with([&](auto& leases) {
    for (const auto& [node, x] : before)
      leases.set_pace(node, {});
    for (const auto& [node, x] : verdicts_)
      leases.set_pace(node, {x.pace, x.told >= peer_pace::slow, x.is_excused, x.lag.count() > 0 || x.lags_elsewhere});
  });
  auto report = protocol::report_slow_peers(*ring_, env_->self, judge_, verdicts_, times_, now);
  protocol::slow_report last;
  // A tolerated lag has its own beginning. Probation continues the slowness before it.
  auto is_tolerated = [](const verdict& x) { return x.pace == peer_pace::quick && !x.keeps_pausing; };
  auto has_same_verdict = [&](node_id x) {
    return is_tolerated(value_or(before, x, verdict{})) == is_tolerated(verdict_on(x));
  };
  env_->shared.write().condition.change([&](auto& board) {
    for (const auto& [node, cause] : report.members)
      report.since[node] = has_same_verdict(node) ? value_or(board.slow.since, node, now) : now;
    last = std::exchange(board.slow, report);
  });
  auto was_slow = [&before](node_id x) { return before.contains(x) && before.at(x).pace >= peer_pace::slow; };
  for (const auto& [node, cause] : report.members)
    if (!last.members.contains(node) || (verdict_on(node).pace >= peer_pace::slow && !was_slow(node)))
      env_->log->warn("{} is slow: {}", env_->name_of(node), cause);
  for (const auto& [node, cause] : last.members)
    if (!report.members.contains(node))
      env_->log->info("{} no longer counts as slow", env_->name_of(node));
  if (last.links.empty() && !report.links.empty())
    env_->log->warn("{}", report.links);
}

void pace_keeper::fill(node_id node, heartbeat& h) {
  h.pace.interval_ms = static_cast<uint32_t>(env_->config.peers.heartbeat.count());
  h.pace.limit_ms = static_cast<uint32_t>(limits().slow / std::chrono::milliseconds{1});
  h.pace.verdict = static_cast<uint8_t>(verdict_on(node).pace);
  h.pace.sees_lag = judge_.sees_lag();
  if (auto rate = backlog_rates_.find(node); rate != backlog_rates_.end())
    h.pace.backlog_rate = rate->second;
  h.leaves_verdict = verdict_on(node).is_left_to_peer;
  h.wants_padding = probes_.contains(node);
  if (auto padding = (h.wants_padding ? probes_ : echoes_).extract(node))
    h.padding.resize(padding.mapped());
}

const pace_keeper::verdict& pace_keeper::verdict_on(node_id node) const {
  static const verdict quick;
  auto found = verdicts_.find(node);
  return found != verdicts_.end() ? found->second : quick;
}

std::map<node_id, std::string> pace_keeper::down() const {
  std::map<node_id, std::string> reasons;
  for (const auto& [node, x] : verdicts_)
    if (x.is_down() && x.pace >= peer_pace::slow)
      reasons[node] = "too slow: " + x.cause;
    else if (x.is_down())
      reasons[node] = "it finds this node too slow";
  return reasons;
}

} // namespace crema
