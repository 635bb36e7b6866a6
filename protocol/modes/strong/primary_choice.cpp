#include "protocol/modes/strong/primary_choice.hpp"

#include "protocol/topology/topology_roles.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

int primary_choice::rank_of_zone(node_id node) const {
  const auto* m = ring_.find(node);
  return is_in_primary_zone(ring_, vnode_.bucket, node) ? 0 : m != nullptr && m->zone == zone_of_clients_ ? 1 : 2;
}

/// Leases do not count here: each new ring interrupts them, and the role would then go to the second best owner.
bool primary_choice::is_fit(node_id node) const {
  if (node == roles_.primary)
    return true;
  auto pace = leases_.pace_of(node);
  auto may_lag = rank_of_zone(node) == 0 && rank_of_zone(roles_.primary) != 0; // All nodes of a distant zone lag.
  return roles_.in_sync.contains(node) && !leases_.leaves(node) && pace.peer == peer_pace::quick &&
         (!pace.lags || may_lag);
}

node_id primary_choice::best(std::optional<node_id> node_of_clients) const {
  auto owners = owners_to_be(ring_, vnode_);
  if (auto used = std::find(owners.begin(), owners.end(), node_of_clients); used != owners.end())
    std::rotate(owners.begin(), used, used + 1);
  auto rank = rank_of_zone(roles_.primary);
  auto first = std::find_if(owners.begin(), owners.end(), [&](node_id x) { return rank_of_zone(x) == rank; });
  return first_fit(first != owners.end() ? *first : roles_.primary, owners);
}

node_id primary_choice::toward(node_id assigned) const { return first_fit(assigned, owners_to_be(ring_, vnode_)); }

node_id primary_choice::first_fit(node_id wanted, const std::vector<node_id>& owners) const {
  auto chosen = is_fit(wanted) ? wanted : roles_.primary;
  auto rank = rank_of_zone(chosen);
  for (auto node : owners)
    if (auto its_rank = rank_of_zone(node); its_rank < rank && is_fit(node)) {
      chosen = node;
      rank = its_rank;
    }
  assert(chosen == roles_.primary || roles_.in_sync.contains(chosen));
  return chosen;
}

node_id primary_choice::successor(std::map<node_id, size_t>& gained) const {
  auto order = [&](node_id x) { return std::tuple{x == roles_.primary, !is_fit(x), rank_of_zone(x), gained[x]}; };
  auto chosen = *std::min_element(roles_.in_sync.begin(), roles_.in_sync.end(),
                                  [&](node_id a, node_id b) { return order(a) < order(b); });
  ++gained[chosen];
  return chosen;
}

} // namespace crema::protocol::strong
