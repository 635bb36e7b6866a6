#include "protocol/health/zone_lag.hpp"

#include "protocol/topology/topology_roles.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

/// An owner that a change adds or takes away is not behind.
void zone_lag::on_ring(const ring& known, time now) {
  auto before = std::exchange(not_in_sync_, {});
  for (const auto& [vnode, roles] : known.roles)
    if (const auto* b = known.find_bucket(vnode.bucket))
      for (auto node : owners_to_be(known, vnode))
        if (!roles.in_sync.contains(node) && known.owns(node, vnode.partition, *b))
          ++not_in_sync_[node].replicas;
  for (auto& [node, x] : not_in_sync_)
    x.since = before.contains(node) ? before[node].since : now;
}

std::map<std::string, zone_standing> zone_lag::by_zone(const ring& known, const std::set<node_id>& up,
                                                       const std::map<node_id, time>& lags, time now) const {
  std::map<node_id, size_t> led;
  for (const auto& [vnode, roles] : known.roles)
    ++led[roles.primary];
  std::map<std::string, zone_standing> zones;
  for (const auto& m : known.members) {
    auto& zone = zones[m.zone];
    ++zone.members;
    zone.up += up.count(m.id);
    zone.primaries += led[m.id];
    if (auto found = lags.find(m.id); found != lags.end())
      zone.lag = std::max(zone.lag, found->second);
    if (auto found = not_in_sync_.find(m.id); found != not_in_sync_.end()) {
      zone.not_in_sync += found->second.replicas;
      zone.lag = std::max(zone.lag, now - found->second.since);
    }
  }
  return zones;
}

} // namespace crema::protocol
