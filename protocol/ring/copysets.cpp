#include "protocol/ring/copysets.hpp"

#include "protocol/ring/claim_groups.hpp"
#include "protocol/ring/table_sections.hpp"

#include <algorithm>
#include <set>

namespace crema::protocol {

namespace {

/// Takes members of different hosts and zones out of `left`, first from those that have the most members left. Among
/// equals the lowest ids go together, so members that join later form sets of their own.
std::vector<node_id> take_copyset(std::vector<member>& left, size_t size) {
  std::map<std::string, int> taken_on_host, taken_in_zone, left_on_host, left_in_zone;
  for (const auto& m : left) {
    ++left_on_host[m.host];
    ++left_in_zone[m.zone];
  }
  auto rank = [&](const member& m) {
    return std::tuple{
        taken_on_host[m.host], taken_in_zone[m.zone], -left_in_zone[m.zone], -left_on_host[m.host], m.weight, m.id};
  };
  std::vector<node_id> nodes;
  while (nodes.size() < size) {
    auto best =
        std::min_element(left.begin(), left.end(), [&rank](const auto& a, const auto& b) { return rank(a) < rank(b); });
    ++taken_on_host[best->host];
    ++taken_in_zone[best->zone];
    nodes.push_back(best->id);
    left.erase(best);
  }
  std::sort(nodes.begin(), nodes.end());
  return nodes;
}

} // namespace

ring_table claim_copysets(const ring_table& old, const std::vector<member>& members, uint32_t owners_per_partition) {
  const size_t size = owners_per_partition;
  std::vector<replica_group> sets;
  std::map<node_id, size_t> set_of; // Sets count from 1, so a former member is in set 0.
  for (auto left = members; !left.empty();) {
    sets.push_back({std::to_string(sets.size()), take_copyset(left, left.size() < 2 * size ? left.size() : size)});
    for (auto node : sets.back().nodes)
      set_of[node] = sets.size();
  }
  ring_table kept(old.size());
  for (size_t p = 0; p < old.size(); ++p)
    for (auto node : old[p])
      if (set_of[node] == set_of[old[p].front()])
        kept[p].push_back(node);
  auto partitions = static_cast<uint32_t>(old.size());
  return claim(claim_groups(kept, members, sets, partitions), members, partitions, owners_per_partition);
}

size_t sharing_pairs(const ring_table& table) {
  std::set<std::pair<node_id, node_id>> pairs;
  for (const auto& row : table)
    for (auto a : row)
      for (auto b : row)
        if (a < b)
          pairs.emplace(a, b);
  return pairs.size();
}

bool has_fewer_peers(const ring_table& with_copysets, const ring_table& other) {
  return 4 * sharing_pairs(with_copysets) < 3 * sharing_pairs(other);
}

bool lacks_copysets(const ring& now) {
  constexpr uint32_t partitions_max = 1024;
  auto width = now.owners.front().size();
  auto rows = rows_of_shards(now, now.owners);
  return now.members.size() >= 2 * width && !now.job && now.groups.empty() && now.partitions() <= partitions_max &&
         all_of(now.members, [](const member& m) { return m.stays(); }) && !rows.empty() &&
         has_fewer_peers(claim_copysets(rows, now.members, static_cast<uint32_t>(width)), rows);
}

} // namespace crema::protocol
