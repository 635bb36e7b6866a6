#include "protocol/link/relay_routes.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

std::vector<node_id> to_id_ranges(const std::vector<node_id>& nodes) {
  std::vector<node_id> ranges;
  for (auto node : nodes)
    if (!ranges.empty() && to_index(ranges.back()) + 1 == to_index(node))
      ranges.back() = node;
    else
      ranges.insert(ranges.end(), 2, node);
  return ranges;
}

std::vector<node_id> from_id_ranges(const std::vector<node_id>& ranges) {
  constexpr size_t nodes_max = 65'536;
  std::vector<node_id> nodes;
  for (size_t i = 0; i + 1 < ranges.size(); i += 2)
    for (uint64_t id = to_index(ranges[i]); id <= to_index(ranges[i + 1]) && nodes.size() < nodes_max; ++id)
      nodes.push_back(static_cast<node_id>(id));
  return nodes;
}

void relay_routes::on_liveness(node_id peer, bool up) {
  if (up) {
    reached_by_.try_emplace(peer);
    detours_.erase(peer);
    return;
  }
  on_reached(peer, {});
  reached_by_.erase(peer);
  for (const auto& [via, nodes] : reached_by_)
    if (std::binary_search(nodes.begin(), nodes.end(), peer))
      detours_[peer].relays.insert(via);
}

void relay_routes::on_reached(node_id peer, std::vector<node_id> nodes) {
  auto found = reached_by_.find(peer);
  if (found == reached_by_.end())
    return;
  for (auto& [node, x] : detours_)
    x.relays.erase(peer);
  for (auto node : nodes)
    if (node != self_ && !is_up(node))
      detours_[node].relays.insert(peer);
  std::sort(nodes.begin(), nodes.end());
  found->second = std::move(nodes);
}

std::vector<relay_routes::change> relay_routes::update(monotonic now) {
  std::erase_if(detours_, [](const auto& x) { return x.second.relays.empty(); });
  auto before = std::exchange(routes_, {});
  std::vector<change> changes;
  for (auto& [node, x] : detours_) {
    auto since = x.possible_since.value_or(now);
    x.possible_since = since;
    if (now < since + delay_)
      continue;
    auto known = before.find(node);
    auto still_works = known != before.end() && x.relays.contains(known->second);
    auto via = routes_[node] = still_works ? known->second : *x.relays.begin();
    if (!still_works)
      changes.push_back({node, via});
  }
  for (const auto& [node, via] : before)
    if (!routes_.contains(node))
      changes.push_back({node, std::nullopt});
  return changes;
}

} // namespace crema::protocol
