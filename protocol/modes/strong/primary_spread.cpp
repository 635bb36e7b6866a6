#include "protocol/modes/strong/primary_spread.hpp"

#include "protocol/ring/cluster_clients.hpp"
#include "protocol/ring/even_leaders.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <utility>

namespace crema::protocol::strong {

namespace {

std::vector<node_id> primary_candidates(const ring& known, vnode_id vnode) {
  auto nodes = owners_to_be(known, vnode);
  auto prefer = [&nodes](auto is_better) {
    if (any_of(nodes, is_better))
      std::erase_if(nodes, std::not_fn(is_better));
  };
  if (auto roles = known.roles.find(vnode); roles != known.roles.end())
    prefer([&](node_id x) { return roles->second.in_sync.contains(x); });
  prefer([&](node_id x) { return is_in_primary_zone(known, vnode.bucket, x); });
  return nodes;
}

} // namespace

void primary_spread::on_ring(const ring& known, bool configured, lease_instant now) {
  auto before = std::exchange(buckets_, {});
  if (!has_slots_by_owner(known.settings, configured))
    return;
  auto weights_before = std::exchange(weights_, {});
  for (const auto& m : known.members)
    weights_[m.id] = m.weight;
  for (const auto& b : known.buckets) {
    if (!b.has_primaries() || b.in_one_partition)
      continue;
    ring_table candidates;
    for (auto vnode : strong_vnodes(known, b))
      candidates.push_back(primary_candidates(known, vnode));
    auto& x = buckets_[b.id] = std::move(before[b.id]);
    if (x.candidates == candidates && weights_ == weights_before)
      continue;
    x.steady_from = x.candidates.empty() ? now : now + steady_after();
    x.leaders = even_leaders(candidates, weights_);
    x.candidates = std::move(candidates);
  }
}

std::optional<node_id> primary_spread::assigned(vnode_id vnode, node_id primary, lease_instant now) const {
  auto found = buckets_.find(vnode.bucket);
  if (found == buckets_.end())
    return std::nullopt;
  const auto& row = found->second.candidates[vnode.partition];
  auto leader = found->second.leaders[vnode.partition];
  auto only_balances = leader != row.front() && contains(row, primary);
  return only_balances && now < found->second.steady_from ? primary : leader;
}

} // namespace crema::protocol::strong
