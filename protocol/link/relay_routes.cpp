#include "protocol/link/relay_routes.hpp"

#include <utility>

namespace crema::protocol {

void relay_routes::on_liveness(node_id peer, bool up) {
  if (up)
    reached_by_.try_emplace(peer);
  else
    reached_by_.erase(peer);
}

void relay_routes::on_reached(node_id peer, std::vector<node_id> nodes) {
  if (auto found = reached_by_.find(peer); found != reached_by_.end())
    found->second = std::move(nodes);
}

std::vector<relay_routes::change> relay_routes::update(monotonic now) {
  auto before = std::exchange(routes_, {});
  auto since_before = std::exchange(possible_since_, {});
  auto was_relay = [&before](node_id node, node_id via) { return before.count(node) > 0 && before.at(node) == via; };
  for (const auto& [via, nodes] : reached_by_)
    for (auto node : nodes) {
      if (node == self_ || is_up(node))
        continue;
      auto since = possible_since_[node] = since_before.try_emplace(node, now).first->second;
      if (now >= since + delay_ && (routes_.count(node) == 0 || was_relay(node, via)))
        routes_[node] = via;
    }
  std::vector<change> changes;
  for (const auto& [node, via] : routes_)
    if (!was_relay(node, via))
      changes.push_back({node, via});
  for (const auto& [node, via] : before)
    if (routes_.count(node) == 0)
      changes.push_back({node, std::nullopt});
  return changes;
}

} // namespace crema::protocol
