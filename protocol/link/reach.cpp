#include "protocol/link/reach.hpp"

#include "protocol/ring/quorum_demand.hpp"
#include "protocol/topology/topology_progress.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

template <class Nodes>
size_t count_up(const Nodes& nodes, const std::set<node_id>& up) {
  return static_cast<size_t>(count_if(nodes, [&up](node_id x) { return up.contains(x); }));
}

bool primary_serves(const ring& ring, vnode_id vnode, const std::set<node_id>& up, bool has_majority) {
  auto roles = ring.roles.find(vnode);
  if (roles == ring.roles.end() || roles->second.unsure())
    return false;
  auto in_sync = count_up(roles->second.in_sync, up);
  if (in_sync == roles->second.in_sync.size() && in_sync >= min_in_sync(ring, vnode))
    return true;
  return has_majority && in_sync > 0 &&
         count_up(ring.holders_of(vnode.partition, *ring.find_bucket(vnode.bucket)), up) >= min_in_sync(ring, vnode);
}

/// Of a strong bucket: how many of its partitions take writes.
size_t count_served(const ring& ring, const std::vector<vnode_id>& vnodes, const std::set<node_id>& up) {
  auto has_majority = cure_of_minority(ring, [&up](node_id x) { return up.contains(x); }).empty();
  return static_cast<size_t>(count_if(vnodes, [&](vnode_id x) { return primary_serves(ring, x, up, has_majority); }));
}

struct partition_reach {
  bool reads = false, writes = false, has_owner = false;

  /// A fallback has none of the older keys, so even a sloppy quorum needs one owner.
  bool is_whole() const { return reads && writes && has_owner; }
};

partition_reach reach_of(const ring& ring, const bucket& bucket, partition_id partition, const std::set<node_id>& up,
                         std::optional<node_id> from) {
  auto owners = ring.owners_of(partition, bucket);
  if (owners.empty())
    return {};
  auto is_met = [&](const quorum_demand& x, const std::vector<node_id>& nodes) {
    uint32_t local = 0;
    for (size_t i = 0; i < nodes.size() && local < x.zone.required; ++i)
      local += !x.zone.is_remote(i) && up.contains(nodes[i]) ? 1 : 0;
    return up.size() >= x.required && count_up(nodes, up) >= bucket.owners_needed(x.required, x.required_owners) &&
           (!from || local >= x.zone.required);
  };
  owner_set set{ring, bucket, from.value_or(owners.front()), owners};
  auto writes = is_met(write_demand(set), owners);
  // Rules R2 and R4: during a change, writes also need a quorum of the next or the former owners.
  auto epoch_of = [&](node_id x) { return up.contains(x) ? ring.epoch : 0; };
  if (ring.joint(partition, bucket) || may_be_read_from_former(ring, partition, bucket, epoch_of))
    if (auto others = ring.also_written(partition, bucket); !others.empty())
      writes = writes && is_met(write_demand({ring, bucket, from.value_or(owners.front()), others, true}), others);
  return {is_met(read_demand(set), owners), writes, count_up(owners, up) > 0};
}

} // namespace

bool reaches_a_quorum(const ring& ring, const bucket& bucket, const std::set<node_id>& up,
                      std::optional<node_id> from) {
  if (bucket.has_primaries())
    return count_served(ring, strong_vnodes(ring, bucket), up) > 0;
  for (uint32_t p = 0; p < ring.partitions(); ++p)
    if (auto x = reach_of(ring, bucket, static_cast<partition_id>(p), up, from); x.reads || x.writes)
      return true;
  return false;
}

bool serves_partition(const ring& ring, const bucket& bucket, partition_id partition, const std::set<node_id>& up,
                      std::optional<node_id> from) {
  return reach_of(ring, bucket, partition, up, from).is_whole();
}

bool serves_bucket(const ring& ring, const bucket& bucket, const std::set<node_id>& up, std::optional<node_id> from) {
  if (bucket.has_primaries()) {
    auto vnodes = strong_vnodes(ring, bucket);
    return 2 * count_served(ring, vnodes, up) > vnodes.size();
  }
  uint32_t served = 0, all = ring.partitions();
  for (uint32_t p = 0; 2 * served <= all && 2 * (p - served) < all; ++p)
    served += serves_partition(ring, bucket, static_cast<partition_id>(p), up, from) ? 1 : 0;
  return 2 * served > all;
}

bool serves_all_after_failover(const ring& ring, const bucket& bucket, const std::set<node_id>& up) {
  auto vnodes = strong_vnodes(ring, bucket);
  return count_served(ring, vnodes, up) == vnodes.size();
}

} // namespace crema::protocol
