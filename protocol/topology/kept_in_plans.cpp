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

/// True if the plan changes nothing on which the row depends: its owners, their zones and groups, and the numbers.
bool stays_valid(const std::vector<node_id>& row, const bucket& drafted, const ring& now, const topology_draft& draft) {
  return draft.groups == now.groups && drafted.present() == numbers_to_be(now, *now.find_bucket(drafted.id)) &&
         row.size() >= drafted.least_copies() && all_of(row, [&](node_id node) {
           const auto* m = member_with_id(draft.members, node);
           return m != nullptr && m->stays() && m->zone == now.find(node)->zone;
         });
}

} // namespace

kept_rows rows_kept_by_plan(const ring& now, const topology_draft& draft, const ring_table& next) {
  kept_rows result;
  for (const auto& [vnode, running] : now.joint() ? now.kept_beside : now.kept) {
    const auto* own = now.find_bucket(vnode.bucket);
    auto id = own->stage == bucket_stage::filling ? *own->predecessor : own->id; // A target has its source's numbers.
    const auto* b = first_where(draft.buckets, [id](const bucket& x) { return x.id == id; });
    if (b == nullptr || b->n < running.size())
      continue;
    std::vector<node_id> row;
    auto has_vacated = false;
    for (auto node : running)
      if (const auto* m = member_with_id(draft.members, node); m != nullptr && !m->departs()) {
        row.push_back(node);
        has_vacated = has_vacated || m->is_vacated();
      }
    if (!has_vacated && !(own->predecessor && stays_valid(running, *b, now, draft)))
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
