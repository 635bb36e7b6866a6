#include "protocol/link/narrow_links.hpp"

#include <algorithm>
#include <iterator>

namespace crema::protocol {

namespace {

constexpr size_t first_probe_bytes = 100, probe_growth = 12;
constexpr std::chrono::milliseconds growing_delay_max{6};

} // namespace

const narrow_links::probe narrow_links::wide{12'000, growing_delay_max}; // It fits into the first window of TCP.

/// Measured rates vary, and the goal with them, so two thirds of its size are enough.
bool narrow_links::probe::meets(const probe& goal) const { return 3 * bytes >= 2 * goal.bytes && delay <= goal.delay; }

void narrow_links::on_backlog(node_id node, uint64_t rate, monotonic now) {
  if (rate == 0)
    return;
  auto& x = backlogs_[node];
  x = {std::max(x.rate, rate), now};
}

void narrow_links::on_heartbeat(node_id node, std::chrono::nanoseconds round_trip, size_t echoed_bytes) {
  auto& x = links_[node];
  x.shortest = std::min(x.shortest, round_trip);
  if (echoed_bytes == 0) {
    x.round_trip = round_trip;
    return;
  }
  x.echo = {echoed_bytes, round_trip - x.shortest};
  x.is_wide = x.is_wide || x.echo.meets(wide);
  if (x.echo.delay <= growing_delay_max) {
    x.next_probe = {};
    x.probes = 0;
  }
}

uint64_t narrow_links::lowest_rate(monotonic now) {
  constexpr std::chrono::milliseconds backlog_kept{600};
  std::erase_if(backlogs_, [&](const auto& x) { return now > x.second.seen + backlog_kept; });
  uint64_t rate = UINT64_MAX;
  for (const auto& [node, x] : backlogs_)
    rate = std::min(rate, x.rate);
  return rate <= rate_max ? rate : 0;
}

std::map<node_id, size_t> narrow_links::on_tick(const std::set<node_id>& voters, const std::set<node_id>& late,
                                                size_t needed, monotonic now) {
  constexpr std::chrono::milliseconds pause{1000}, forgotten_after{5000};
  constexpr size_t at_once_max = 4;
  constexpr int tries_max = 3; // More could keep a narrow link late.
  auto rate = lowest_rate(now);
  beaten_ = 0;
  if (rate == 0 && late.empty()) {
    if (now > troubled_ + forgotten_after)
      for (auto& [node, x] : links_)
        x = {x.round_trip, x.round_trip};
    return {};
  }
  troubled_ = now;
  // A link with the rate of the backlog takes 100 ms for this padding in each direction, which leases tolerate.
  probe wider{rate / 10 + 1, std::chrono::milliseconds{50}};
  auto has_backlog = [this](node_id x) { return backlogs_.contains(x) && backlogs_.at(x).rate <= rate_max; };
  auto is_wider = [&](node_id x) { return !has_backlog(x) && links_[x].echo.meets(wider); };
  if (static_cast<size_t>(count_if(voters, is_wider)) >= std::max<size_t>(needed, 1))
    beaten_ = rate;
  auto seeks_wide = rate == 0 && all_may_be_narrow();
  std::multimap<monotonic, std::pair<node_id, size_t>> due;
  for (auto node : voters) {
    const auto& x = links_[node];
    if (now < x.next_probe || has_backlog(node))
      continue;
    auto grown = x.echo.bytes * (x.echo.delay <= growing_delay_max ? probe_growth : 1);
    if (rate > beaten_ && !is_wider(node))
      due.insert({x.next_probe, {node, wider.bytes}});
    else if (seeks_wide && !late.contains(node) && x.probes < tries_max)
      due.insert({x.next_probe, {node, std::clamp(grown, first_probe_bytes, wide.bytes)}});
  }
  std::map<node_id, size_t> paddings;
  for (auto next = due.begin(); next != due.end() && paddings.size() < at_once_max; ++next) {
    auto& x = links_[next->second.first];
    x.next_probe = now + pause;
    ++x.probes;
    paddings.insert(next->second);
  }
  return paddings;
}

std::optional<uint64_t> narrow_links::narrow_rate(node_id node) const {
  auto x = backlogs_.find(node);
  return x != backlogs_.end() && x->second.rate <= beaten_ ? std::optional{x->second.rate} : std::nullopt;
}

bool narrow_links::all_may_be_narrow() const {
  return beaten_ == 0 && none_of(links_, [](const auto& x) { return x.second.is_wide; });
}

} // namespace crema::protocol
