#include "protocol/topology/topology_moves.hpp"

#include "protocol/ring/claim_groups.hpp"
#include "protocol/ring/claim_spread.hpp"

#include <algorithm>
#include <map>

namespace crema::protocol {

namespace {

bool is_gone(const std::vector<member>& members, node_id node) {
  for (const auto& m : members)
    if (m.id == node)
      return m.state == member_state::gone;
  return true;
}

std::map<node_id, uint32_t> counted(const ring_table& table) {
  std::map<node_id, uint32_t> count;
  for (const auto& row : table)
    for (auto node : row)
      ++count[node];
  return count;
}

std::map<node_id, claim_bounds> quotas(const topology_draft& draft, uint32_t partitions) {
  std::map<node_id, claim_bounds> result;
  auto stay = draft.staying();
  if (draft.groups.empty()) {
    auto k = std::min(draft.owners_per_partition, static_cast<uint32_t>(stay.size()));
    auto spread = spread_owners(stay, partitions, k);
    for (size_t i = 0; i < stay.size(); ++i)
      result[stay[i].id] = spread.quota[i];
    return result;
  }
  auto quota = group_quotas(stay, draft.groups, partitions);
  for (size_t g = 0; g < draft.groups.size(); ++g)
    for (auto node : draft.groups[g].nodes)
      result[node] = quota[g];
  return result;
}

} // namespace

std::vector<transfer> transfers(const ring_table& from, const std::vector<partition_copy>& made,
                                const std::vector<bucket_places>& places, const std::vector<member>& members,
                                const bytes_by_vnode& bytes) {
  auto owners = in_use(from, widest(places));
  std::map<std::pair<node_id, node_id>, transfer> result;
  std::map<node_id, uint32_t> given;
  for (const auto& copy : made) {
    const node_id* source = nullptr;
    for (const auto& owner : owners[copy.partition])
      if (owner != copy.to && !is_gone(members, owner) && (source == nullptr || given[owner] < given[*source]))
        source = &owner;
    if (source == nullptr)
      continue; // Nothing is left to copy.
    ++given[*source];
    auto& t = result.try_emplace({*source, copy.to}, transfer{*source, copy.to}).first->second;
    ++t.partitions;
    t.bytes += copy.bytes(bytes);
  }
  std::vector<transfer> sorted;
  sorted.reserve(result.size());
  for (const auto& t : result)
    sorted.push_back(t.second);
  return sorted;
}

uint32_t lost_partitions(const ring_table& owners, const std::vector<bucket_places>& places,
                         const std::vector<member>& members) {
  return static_cast<uint32_t>(count_if(owners, [&](const auto& row) {
    return any_of(places, [&](const bucket_places& b) {
      auto end = row.begin() + static_cast<std::ptrdiff_t>(std::min<size_t>(b.now, row.size()));
      return b.has(static_cast<size_t>(&row - owners.data())) &&
             std::all_of(row.begin(), end, [&](node_id x) { return is_gone(members, x); });
    });
  }));
}

size_t moves_at_least(const ring_table& had, const std::vector<bucket_places>& places, const topology_draft& draft) {
  auto partitions = static_cast<uint32_t>(had.size());
  auto count = counted(had);
  size_t kept = 0, lacking = 0, more = 0;
  for (const auto& b : places)
    more = std::max(more, size_t{partitions} * (std::max(b.now, b.then) - b.now));
  for (const auto& [node, quota] : quotas(draft, partitions)) {
    kept += std::min(count[node], quota.high);
    lacking += quota.low > count[node] ? quota.low - count[node] : 0;
  }
  lacking = std::max(lacking, more);
  if (!draft.groups.empty())
    return lacking; // How many pairs there will be depends on which group gets one partition more.
  auto pairs = size_t{partitions} * std::min<size_t>(draft.owners_per_partition, draft.staying().size());
  return std::max(pairs - std::min(pairs, kept), lacking);
}

std::vector<node_share> shares(const ring& now, const ring_table& before, const ring_table& after,
                               const std::vector<member>& members) {
  auto had = counted(rows_in_use(now, before)), has = counted(rows_in_use(now, after));
  std::vector<node_share> result;
  result.reserve(members.size());
  for (const auto& m : members)
    result.push_back({m.id, had[m.id], has[m.id]});
  return result;
}

} // namespace crema::protocol
