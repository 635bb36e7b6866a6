#include "protocol/topology/absence_watch.hpp"

#include "protocol/link/relay_routes.hpp"
#include "protocol/planted.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <utility>

namespace crema::protocol {

namespace {

/// The zones of several nodes that have lost most of them. Members that are already given up do not count, and a node
/// that is joining a zone shows that its site works.
std::set<std::string> zones_in_outage(const ring& known, const std::set<node_id>& present) {
  struct tally {
    size_t members = 0, absent = 0;
    bool has_newcomer = false;
  };
  std::map<std::string, tally> zones;
  for (const auto& m : known.members) {
    auto& zone = zones[m.zone];
    auto is_present = present.contains(m.id);
    zone.has_newcomer = zone.has_newcomer || (is_present && m.state == member_state::joining);
    if (is_present || !(m.is_vacated() || m.state == member_state::gone)) {
      ++zone.members;
      zone.absent += is_present ? 0 : 1;
    }
  }
  std::set<std::string> out;
  for (const auto& [name, x] : zones)
    if (zones.size() > 1 && x.members > 1 && 2 * x.absent > x.members && !x.has_newcomer &&
        !planted(bug::site_is_vacated))
      out.insert(name);
  return out;
}

} // namespace

void absence_watch::on_epoch(const ring& before, const ring& after) {
  for (const auto& was : before.members)
    if (const auto* m = after.find(was.id); m == nullptr || m->state != was.state || m->directory != was.directory) {
      seen_.absent_for.erase(was.id);
      seen_.fit_for.erase(was.id);
    }
}

const attendance& absence_watch::update(const ring& known, fitness own, time now) {
  constexpr std::chrono::seconds pause_max{4}; // Beyond it, this process has stood still.
  auto passed = now - std::exchange(updated_, now);
  auto before = std::exchange(seen_, {});
  std::map<node_id, fitness> heard{{self_, own}};
  std::set<node_id> present{self_};
  std::map<node_id, std::set<node_id>> hearers; // The peers that hear each vacated member.
  for (const auto& [node, x] : heartbeats_) {
    if (now - x.at > silence_max_ || (x.state == fitness::slow && !planted(bug::slow_counts_as_present)))
      continue;
    heard[node] = x.state;
    present.insert(node);
    for (auto reached : from_id_ranges(x.reaches)) {
      if (known.is_vacated(reached))
        hearers[reached].insert(node);
      if (!planted(bug::one_view_vacates))
        present.insert(reached);
    }
  }
  for (auto [node, state] : heard)
    if (state == fitness::unfit)
      present.erase(node);
  auto can_vote = [&](node_id x) { return heard.contains(x) && present.contains(x); };
  seen_.has_majority = cure_of_minority(known, can_vote).empty();
  auto outages = zones_in_outage(known, present);
  auto extended = [passed, pause_max](const std::map<node_id, time>& times, node_id node) {
    auto found = times.find(node);
    return found != times.end() && passed <= pause_max ? found->second + passed : time{};
  };
  // A node that is slow itself finds no peer slow, so its own view must not bring a vacated member back.
  auto is_heard_by_majority = [&](node_id node) {
    auto hears_it = [&](node_id x) { return x == self_ || x == node || hearers[node].contains(x); };
    return cure_of_minority(known, hears_it).empty();
  };
  for (const auto& m : known.members) {
    if (!present.contains(m.id)) {
      if (outages.contains(m.zone))
        seen_.in_outage.insert(m.id);
      auto outage_ends = before.in_outage.count(m.id) > seen_.in_outage.count(m.id);
      auto accrues = seen_.has_majority && before.has_majority && !outage_ends;
      seen_.absent_for[m.id] = accrues ? extended(before.absent_for, m.id) : time{};
    } else if (heard.contains(m.id) && heard[m.id] == fitness::fit && (!m.is_vacated() || is_heard_by_majority(m.id))) {
      seen_.fit_for[m.id] = extended(before.fit_for, m.id);
    }
  }
  return seen_;
}

} // namespace crema::protocol
