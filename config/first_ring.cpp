#include "config/first_ring.hpp"

#include "protocol/ring/claim_groups.hpp"
#include "protocol/ring/zone_copies.hpp"

#include <algorithm>
#include <map>

namespace crema::config {

namespace {

std::vector<protocol::replica_group> first_groups(const cluster_config& config,
                                                  const std::vector<protocol::member>& members) {
  std::map<std::string, protocol::replica_group> groups;
  for (const auto& m : members) // By id.
    if (const auto& group = config.find_node(m.name)->group; !group.empty())
      groups.try_emplace(group, protocol::replica_group{group, {}}).first->second.nodes.push_back(m.id);
  std::vector<protocol::replica_group> result;
  result.reserve(groups.size());
  for (auto& [name, group] : groups)
    result.push_back(std::move(group));
  return result;
}

} // namespace

std::vector<protocol::member> members_of(const cluster_config& config) {
  std::vector<protocol::member> members;
  members.reserve(config.nodes.size());
  for (const auto& n : config.nodes)
    members.push_back({node_id{}, n.name, n.host, n.zone, n.weight, n.peer_port, n.resp_port});
  std::sort(members.begin(), members.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  for (size_t i = 0; i < members.size(); ++i)
    members[i].id = static_cast<node_id>(i);
  return members;
}

protocol::ring claim_ring(const cluster_config& config) {
  protocol::ring ring;
  ring.epoch = 1;
  ring.members = members_of(config);
  take_buckets(ring, config);
  uint32_t n = 1;
  for (const auto& b : ring.buckets)
    n = std::max(n, b.n);
  ring.groups = first_groups(config, ring.members);
  ring.owners = ring.groups.empty() ? protocol::claim({}, ring.members, config.partitions, n)
                                    : protocol::claim_groups({}, ring.members, ring.groups, config.partitions);
  ring.since.assign(ring.owners.size(), ring.epoch);
  ring.next_id = static_cast<uint32_t>(ring.members.size());
  return ring;
}

void take_buckets(protocol::ring& first, const cluster_config& config) {
  auto buckets = config.buckets;
  for (auto& b : buckets) {
    if (const auto* known = first.find_bucket(b.id); known != nullptr && !(known->zones == b.zones))
      b.set(known->present());
    protocol::derive_zone_numbers(b, first.members);
  }
  std::sort(buckets.begin(), buckets.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  first.buckets = std::move(buckets);
}

void check_zone_settings(const cluster_config& config, std::vector<problem>& problems) {
  if (config.nodes.size() < 2) // The file of a node that joins may name only that node.
    return;
  const auto members = members_of(config);
  auto needs_table = any_of(config.buckets, [](const auto& b) { return b.counts_per_zone(); });
  const auto table = needs_table ? claim_ring(config).owners : protocol::ring_table{};
  for (size_t i = 0; i < config.buckets.size(); ++i) {
    const auto& b = config.buckets[i];
    auto path = "buckets[" + std::to_string(i) + "]";
    if (!b.primary_zone.empty() && !protocol::has_zone(members, b.primary_zone))
      problems.push_back(
          {path + ".primary_zone", "no node is in zone \"" + b.primary_zone + "\"", "the zone of a node"});
    auto obstacle = protocol::obstacle_in_zones(b.zones.n_per_zone, members);
    if (!obstacle)
      obstacle = protocol::obstacle_in_table(b.present(), table, members);
    if (obstacle)
      problems.push_back({path + ".n_per_zone", obstacle->what, obstacle->allowed});
  }
}

} // namespace crema::config
