#include "protocol/topology/kept_in_plans.hpp"

#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/topology_copies.hpp"

#include <algorithm>
#include <set>

namespace crema::protocol {

namespace {

/// Fills the row up to `width`, from the partition's common row first.
void refill_kept_row(std::vector<node_id>& row, size_t width, const bucket& b, const topology_draft& draft,
                     std::vector<node_id> candidates) {
  if (draft.groups.empty())
    for (const auto& m : draft.staying())
      candidates.push_back(m.id);
  auto promised = copies_by_zone(b.zones.n_per_zone, draft.members);
  for (auto node : candidates) {
    const auto& zone = member_with_id(draft.members, node)->zone;
    if (row.size() < width && std::count(row.begin(), row.end(), node) == 0 &&
        (b.zones.n_per_zone == 0 || owners_by_zone(row, b.n, draft.members)[zone] < promised[zone]))
      row.push_back(node);
  }
}

} // namespace

kept_rows rows_kept_by_plan(const ring& now, const topology_draft& draft, const ring_table& next) {
  kept_rows result;
  for (const auto& [vnode, running] : now.joint() ? now.kept_beside : now.kept) {
    auto b = std::find_if(draft.buckets.begin(), draft.buckets.end(),
                          [id = vnode.bucket](const bucket& x) { return x.id == id; });
    if (b == draft.buckets.end() || b->n < running.size())
      continue;
    std::vector<node_id> row;
    auto has_vacated = false;
    for (auto node : running)
      if (const auto* m = member_with_id(draft.members, node); m != nullptr && !m->departs()) {
        row.push_back(node);
        has_vacated = has_vacated || m->is_vacated();
      }
    if (!has_vacated)
      continue;
    refill_kept_row(row, b->n == whole_group ? running.size() : b->n, *b, draft, next[vnode.partition]);
    result.emplace(vnode, std::move(row));
  }
  return result;
}

ring_table table_of_bucket(const ring& now, const bucket& b, ring_table table, const kept_rows& kept) {
  auto first = kept.lower_bound({b.id, 0});
  if (first == kept.end() || first->first.bucket != b.id)
    return table;
  ring_table own(table.size(), first->second);
  for (auto p : partitions_in_use(now, b)) {
    auto row = kept.find({b.id, p});
    own[p] = row != kept.end() ? row->second : table[p];
  }
  return own;
}

uint32_t kept_rows_lost(const ring& now, const std::vector<member>& members) {
  auto is_gone = [&members](node_id node) {
    const auto* m = member_with_id(members, node);
    return m == nullptr || m->state == member_state::gone;
  };
  std::set<partition_id> lost;
  for (const auto& [vnode, row] : now.kept)
    if (all_of(row, is_gone))
      lost.insert(vnode.partition);
  return static_cast<uint32_t>(lost.size());
}

} // namespace crema::protocol
