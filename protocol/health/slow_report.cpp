#include "protocol/health/slow_report.hpp"

#include "base/text.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

std::string failover_advice(std::chrono::milliseconds delay, const strong::lease_times& times) {
  constexpr int64_t round_trips = 8, rounded_to = 100;
  constexpr auto longest = strong::lease_times::for_failover(strong::lease_times::failover_max);
  auto value = std::min((round_trips * delay.count() / rounded_to + 1) * rounded_to, longest.failover.count());
  auto text = "a round trip takes " + std::to_string(delay.count()) + " ms, which is too slow for peers.failover_ms " +
              std::to_string(times.failover.count()) + ": ";
  if (delay <= longest.round_trip_max())
    return text + "set peers.failover_ms to " + std::to_string(value) + " on all nodes";
  return text + "strong buckets need a faster network or nodes that do not pause, because even the highest value, " +
         std::to_string(value) + ", allows only " + std::to_string(longest.round_trip_max().count()) + " ms";
}

} // namespace

std::string slow_report::summary(const ring& known) const {
  std::vector<std::string> parts;
  for (const auto& m : known.members)
    if (auto cause = members.find(m.id); cause != members.end())
      parts.push_back(m.name + " is slow: " + cause->second);
  if (!links.empty())
    parts.push_back(links);
  return joined(parts, "; ");
}

slow_report report_slow_peers(const ring& known, node_id self, const slow_peers& judge,
                              const std::map<node_id, slow_peers::verdict>& verdicts, const strong::lease_times& times,
                              slow_peers::monotonic now) {
  slow_report report;
  auto partners = judge.heard_voters(now);
  std::vector<std::string> avoiding, doubting, distant;
  std::string own_cause;
  slow_peers::monotonic longest{};
  for (const auto& [node, x] : verdicts) {
    const auto* member = known.find(node);
    if (member == nullptr || (x.cause.empty() && x.told == peer_pace::quick && x.lag.count() == 0))
      continue;
    if (x.pace >= peer_pace::slow || x.keeps_pausing)
      report.members[node] = x.cause;
    else if (x.pace == peer_pace::probation && !known.roles.empty())
      report.members[node] = "on probation until it has been well for a while (last seen: " + x.cause + ")";
    else if (x.is_own_pause)
      report.members[self] = x.cause;
    else if (x.lag.count() > 0 && !known.roles.empty())
      report.members[node] = "it answers after " + std::to_string(x.lag / std::chrono::milliseconds{1}) +
                             " ms, which its leases tolerate, so strong requests wait for it";
    if (x.told == peer_pace::probation)
      doubting.push_back(member->name);
    if (x.told >= peer_pace::slow) {
      partners.erase(node);
      report.avoided_by.insert(node);
      avoiding.push_back(member->name);
      own_cause = x.cause.empty() ? own_cause : " (" + x.cause + ")";
    } else if (x.pace < peer_pace::slow && x.keeps_pausing) {
      report.pausing.insert(node);
    } else if (x.pace < peer_pace::slow && !x.is_left_to_peer && !x.is_own_pause &&
               x.lasting_delay > times.round_trip_max()) {
      distant.push_back(member->name);
      longest = std::max(longest, x.lasting_delay);
    }
  }
  if (!avoiding.empty() && partners.size() < judge.peers_needed()) {
    report.members[self] = "this node is left out by " + joined(avoiding) + own_cause;
    return report;
  }
  report.avoided_by.clear();
  if (!doubting.empty() && partners.size() < doubting.size() + judge.peers_needed() && !known.roles.empty())
    report.members.try_emplace(self, "on probation at " + joined(doubting) + " until it has been well for a while");
  if (!distant.empty() && !known.roles.empty())
    report.links = "on the links to " + joined(distant) + " " +
                   failover_advice(std::chrono::duration_cast<std::chrono::milliseconds>(longest), times);
  return report;
}

} // namespace crema::protocol
