#include "protocol/topology/lease_partners.hpp"

namespace crema::protocol {

lease_partners lease_partners_of(const ring& known, node_id self) {
  std::set<node_id> all, primaries;
  for (const auto& [vnode, roles] : known.roles) {
    const auto& bucket = *known.find_bucket(vnode.bucket);
    if (!roles.in_sync.contains(self) && !known.holds(self, vnode.partition, bucket))
      continue;
    auto holders = known.holders_of(vnode.partition, bucket);
    all.insert(holders.begin(), holders.end());
    all.insert(roles.in_sync.begin(), roles.in_sync.end());
    primaries.insert(roles.primary);
  }
  all.erase(self);
  primaries.erase(self);
  return {std::move(all), {primaries.begin(), primaries.end()}};
}

} // namespace crema::protocol
