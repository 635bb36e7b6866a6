#include "gateway/admin/served_slots.hpp"

#include "protocol/health/node_condition.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "protocol/ring/even_leaders.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

std::vector<bool> nodes_for_clients(const environment& env, const cluster_view& view) {
  auto names = env.facts().members_up();
  auto condition = env.condition();
  std::vector<bool> up, serving;
  for (const auto& node : view.nodes) {
    up.push_back(names.empty() || names.contains(node.name));
    serving.push_back(up.back() && !condition->shunned.contains(node.id));
  }
  return contains(serving, true) ? serving : up;
}

/// The possible masters of each partition of the default bucket, whose keys these clients use, as places in the view.
/// They are its owners that are up, or else any node that is. In a strong bucket only the first counts: the primary.
protocol::ring_table master_candidates(const served_slots& all) {
  const auto& view = all.view;
  auto has_primaries = view.default_bucket().has_primaries();
  protocol::ring_table rows;
  for (size_t first = 0; first < view.owners.size(); first += view.copies) {
    auto& row = rows.emplace_back();
    for (auto i = first; i < first + view.copies && (row.empty() || !has_primaries); ++i)
      if (all.up[view.owners[i]])
        row.push_back(static_cast<node_id>(view.owners[i]));
    if (row.empty()) {
      auto any = std::find(all.up.begin(), all.up.end(), true);
      row.push_back(static_cast<node_id>(any != all.up.end() ? any - all.up.begin() : view.owners[first]));
    }
  }
  return rows;
}

} // namespace

bool served_slots::serves(size_t node) const {
  return any_of(ranges, [node](const slot_range& x) { return x.node == node; });
}

const cluster_view::node* served_slots::master_of(uint32_t slot) const {
  auto found = std::find_if(ranges.begin(), ranges.end(), [slot](const slot_range& x) { return slot <= x.last; });
  return found != ranges.end() ? &view.nodes[found->node] : nullptr;
}

served_slots find_served_slots(const environment& env) {
  const auto& view = env.view();
  served_slots all{view, nodes_for_clients(env, view), {}};
  std::map<node_id, uint32_t> weights;
  for (size_t i = 0; i < view.nodes.size(); ++i)
    weights[static_cast<node_id>(i)] = view.nodes[i].weight;
  auto candidates = master_candidates(all);
  if (!candidates.empty() && !protocol::has_slots_by_owner(*env.settings(), env.opts().slots_by_owner)) {
    all.ranges.push_back({0, protocol::slot_count - 1, to_index(candidates.front().front())});
    return all;
  }
  auto slots = protocol::slot_count / env.opts().partitions;
  uint32_t first = 0;
  for (auto master : protocol::even_leaders(candidates, weights)) {
    if (!all.ranges.empty() && all.ranges.back().node == to_index(master))
      all.ranges.back().last += slots;
    else
      all.ranges.push_back({first, first + slots - 1, to_index(master)});
    first += slots;
  }
  return all;
}

} // namespace crema::gateway::resp
