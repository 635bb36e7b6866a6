#include "protocol/topology/absence_watch.hpp"

#include "protocol/link/relay_routes.hpp"
#include "protocol/planted.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <utility>

namespace crema::protocol {

namespace {

std::string outage_of_zone(const ring& known, const std::set<node_id>& present) {
  struct tally {
    size_t members = 0, absent = 0;
  };
  std::map<std::string, tally> zones;
  for (const auto& m : known.members) {
    ++zones[m.zone].members;
    zones[m.zone].absent += 1 - present.count(m.id);
  }
  for (const auto& [name, x] : zones)
    if (zones.size() > 1 && x.members > 1 && 2 * x.absent > x.members && !planted(bug::site_is_vacated))
      return "zone \"" + name + "\" has lost most of its nodes, and the outage of a site moves nothing";
  return {};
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
  for (const auto& [node, x] : heartbeats_) {
    if (now - x.at > silence_max_)
      continue;
    heard[node] = x.state;
    present.insert(node);
    if (!planted(bug::one_view_vacates))
      for (auto reached : from_id_ranges(x.reaches))
        present.insert(reached);
  }
  for (auto [node, state] : heard)
    if (state == fitness::unfit)
      present.erase(node);
  auto can_vote = [&](node_id x) { return heard.count(x) > 0 && present.count(x) > 0; };
  auto has_majority = cure_of_minority(known, can_vote).empty();
  seen_.outage = has_majority ? outage_of_zone(known, present) : "this node reaches no majority";
  auto extended = [passed, pause_max](const std::map<node_id, time>& times, node_id node) {
    auto found = times.find(node);
    return found != times.end() && passed <= pause_max ? found->second + passed : time{};
  };
  for (const auto& m : known.members)
    if (present.count(m.id) == 0)
      seen_.absent_for[m.id] =
          seen_.outage.empty() && before.outage.empty() ? extended(before.absent_for, m.id) : time{};
    else if (heard.count(m.id) > 0 && heard[m.id] == fitness::fit)
      seen_.fit_for[m.id] = extended(before.fit_for, m.id);
  return seen_;
}

} // namespace crema::protocol
