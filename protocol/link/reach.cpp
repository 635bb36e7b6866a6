#include "protocol/link/reach.hpp"

#include "protocol/ring/quorum_demand.hpp"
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

struct local_reach {
  bool reads = true, writes = true;
};

local_reach reach_in_zone(const ring& ring, const bucket& bucket, const std::vector<node_id>& owners,
                          const std::set<node_id>& up, std::optional<node_id> from) {
  if (!from)
    return {};
  auto is_met = [&](const zone_demand& zone) {
    uint32_t local = 0;
    for (size_t i = 0; i < owners.size() && local < zone.required; ++i)
      local += !zone.is_remote(i) && up.contains(owners[i]) ? 1 : 0;
    return local >= zone.required;
  };
  owner_set set{ring, bucket, *from, owners};
  return {is_met(read_demand(set).zone), is_met(write_demand(set).zone)};
}

} // namespace

bool reaches_a_quorum(const ring& ring, const bucket& bucket, const std::set<node_id>& up,
                      std::optional<node_id> from) {
  if (bucket.has_primaries())
    return count_served(ring, strong_vnodes(ring, bucket), up) > 0;
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    auto owners = ring.owners_of(static_cast<partition_id>(p), bucket);
    auto zone = reach_in_zone(ring, bucket, owners, up, from);
    auto is_met = [&, live = count_up(owners, up)](uint32_t all, uint32_t of_owners) {
      all = std::min(all, static_cast<uint32_t>(owners.size()));
      return up.size() >= all && live >= bucket.owners_needed(all, of_owners);
    };
    if ((is_met(bucket.r, bucket.pr) && zone.reads) || (is_met(bucket.w, bucket.pw) && zone.writes))
      return true;
  }
  return false;
}

bool serves_bucket(const ring& ring, const bucket& bucket, const std::set<node_id>& up, std::optional<node_id> from) {
  if (bucket.has_primaries()) {
    auto vnodes = strong_vnodes(ring, bucket);
    return 2 * count_served(ring, vnodes, up) > vnodes.size();
  }
  uint32_t served = 0;
  for (uint32_t p = 0; p < ring.partitions() && 2 * served <= ring.partitions(); ++p) {
    auto owners = ring.owners_of(static_cast<partition_id>(p), bucket);
    auto zone = reach_in_zone(ring, bucket, owners, up, from);
    auto needed = std::min(std::max(bucket.r, bucket.w), static_cast<uint32_t>(owners.size())); // As requests do.
    auto owners_needed = std::max(bucket.owners_needed(needed, std::max(bucket.pr, bucket.pw)), 1U);
    served += up.size() >= needed && count_up(owners, up) >= owners_needed && zone.reads && zone.writes ? 1 : 0;
  }
  return 2 * served > ring.partitions();
}

bool serves_all_after_failover(const ring& ring, const bucket& bucket, const std::set<node_id>& up) {
  auto vnodes = strong_vnodes(ring, bucket);
  return count_served(ring, vnodes, up) == vnodes.size();
}

} // namespace crema::protocol
