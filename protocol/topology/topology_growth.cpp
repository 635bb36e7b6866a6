#include "protocol/topology/topology_growth.hpp"

#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

/// Leaves out vacated members, on which no quorum depends.
template <class Condition>
std::string members_that(const ring& now, Condition fits) {
  std::vector<std::string> names;
  for (const auto& m : now.members)
    if (!m.is_vacated() && fits(m))
      names.push_back(m.name);
  return joined(names);
}

/// New members vote only when they have their data, and a majority knows that only when the change has settled.
std::string safety_in_change(const ring& now, size_t voters, const std::string& stall) {
  auto joining = members_that(now, [](const member& m) { return m.state == member_state::joining; });
  auto text = joining.empty() ? "a change is under way (crema ctl jobs --watch)" : "copying the data to " + joining;
  if (!stall.empty())
    text += "; that waits for " + stall;
  if (voters < served_copies)
    text += "; the cluster does not yet survive the loss of a node";
  return text;
}

std::string safety_of_three_or_more(const ring& now, const std::function<bool(node_id)>& is_up,
                                    const std::map<node_id, uint64_t>& directories, std::set<node_id> lagging) {
  for (const auto& m : now.members)
    if (auto known = directories.find(m.id); known == directories.end() || known->second != m.directory)
      lagging.insert(m.id);
  std::vector<std::string> fragile;
  for (const auto& b : now.buckets) {
    if (needs_all_copies(now, b))
      fragile.push_back(b.name);
    if (b.has_primaries())
      for (const auto& [node, partitions] : condition_of(now, b, is_up).lagging)
        lagging.insert(node);
  }
  if (auto down = members_that(now, [&](const member& m) { return !is_up(m.id); }); !down.empty())
    return "cannot reach " + down + ", so the loss of another node may stop the cluster";
  if (auto behind = members_that(now, [&](const member& m) { return lagging.contains(m.id); }); !behind.empty())
    return "waiting for " + behind + " to catch up; until then the loss of another node may stop the cluster";
  if (!fragile.empty())
    return "the loss of a node stops only the buckets that need all of their copies: " + joined(fragile);
  return "the cluster survives the loss of any one node";
}

} // namespace

uint16_t count_of_dbs(const ring_settings& settings) {
  return parse_whole<uint16_t>(settings.text_of(setting::databases)).value_or(served_dbs);
}

std::string name_of_db(uint16_t db) { return db == 0 ? "default" : "db" + std::to_string(db); }

bool is_db_of_redis(const bucket& b, const ring_settings& settings) {
  return b.has_primaries() && (b.db < served_dbs || (b.db < count_of_dbs(settings) && b.name == name_of_db(b.db)));
}

or_refused<topology_plan> plan_admission(const ring& now, const new_node& node, const planning& given) {
  auto staying = static_cast<uint32_t>(count_if(now.members, [](const member& m) { return m.stays(); }));
  std::vector<topology_change> changes{join_node{node}};
  for (const auto& b : now.buckets)
    if (auto x = numbers_to_be(now, b); staying < served_copies && x.n == staying && x.zones.n_per_zone == 0) {
      set_bucket more{b.name, {}};
      more.settings.n = staying + 1;
      changes.emplace_back(std::move(more));
    }
  auto planned = plan_topology(now, changes, given);
  if (auto* plan = std::get_if<topology_plan>(&planned); plan != nullptr && plan->after.job) {
    auto& words = plan->after.job->changes; // One line per bucket would bury the name of the node in every log line.
    words.resize(words.size() - (changes.size() - 1));
  }
  return planned;
}

std::string objection_to_admission(const ring& now, const new_node& node) {
  auto reason_in = [](const auto& outcome) {
    const auto* no = std::get_if<refused>(&outcome);
    return no != nullptr ? no->why : std::string{};
  };
  // Only a finished table shows whether each zone gets its copies.
  auto needs_table = !now.job && any_of(now.buckets, std::mem_fn(&bucket::counts_per_zone));
  return needs_table ? reason_in(plan_admission(now, node, {})) : reason_in(draft_topology(now, {join_node{node}}));
}

bool needs_all_copies(const ring& now, const bucket& b) {
  std::map<std::string, uint32_t> zones;
  uint32_t members = 0;
  for (const auto& m : now.members)
    if (!m.is_vacated()) {
      ++members;
      ++zones[m.zone];
    }
  auto has_no_spare = [&b](const auto& zone) {
    return zone.second > 1 && std::min(zone.second, b.zones.n_per_zone) <= 2;
  };
  return (b.has_primaries() ? b.min_in_sync_of(b.n) : std::max(b.r, b.w)) >= std::min(b.n, members) ||
         (!b.sloppy && (b.zones.local_r || b.zones.local_w) && any_of(zones, has_no_spare));
}

std::string safety_of(const ring& now, const std::function<bool(node_id)>& is_up,
                      const std::map<node_id, uint64_t>& directories, const std::string& stall,
                      const std::set<node_id>& filling) {
  auto voters = static_cast<size_t>(count_if(now.members, [](const member& m) { return m.votes(); }));
  auto copies = std::min<size_t>(now.buckets.front().n, voters);
  auto head = number(voters, "node") + ", " + std::to_string(copies) + (copies == 1 ? " copy: " : " copies: ");
  if (auto cure = cure_of_minority(now, is_up); !cure.empty())
    return head + "this node waits for " + cure;
  if (now.job)
    return head + safety_in_change(now, voters, stall);
  if (voters == 1)
    return head + "the data survives a restart, but not the loss of this node";
  if (voters == 2)
    return head + "two nodes do not yet survive the loss of one, because the other has no majority. Add a third node";
  auto text = head + safety_of_three_or_more(now, is_up, directories, filling);
  for (const auto& m : now.members)
    if (m.is_vacated())
      text.append("; ").append(m.name).append(" is vacated");
  return text;
}

} // namespace crema::protocol
