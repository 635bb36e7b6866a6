// A request waits for a partition that may be back in a moment. If the partition has lacked its owners for longer than
// that wait, and the rest of the bucket works, waiting only holds up the other requests of the client's connection.
#pragma once

#include "protocol/topology/topology_roles.hpp"

#include <functional>

namespace crema::protocol {

/// @param may_return false for the members that have been down for longer than a request waits.
inline bool is_in_lasting_outage(const ring& known, vnode_id id, bool writes,
                                 const std::function<bool(node_id)>& may_return) {
  auto roles = known.roles.find(id);
  const auto* bucket = known.find_bucket(id.bucket);
  if (roles == known.roles.end() || bucket == nullptr || bucket->in_one_partition)
    return false;
  auto holders = static_cast<size_t>(count_if(known.holders_of(id.partition, *bucket), may_return));
  auto is_out = none_of(roles->second.in_sync, may_return) || (writes && holders < min_in_sync(known, id));
  return is_out && cure_of_minority(known, may_return).empty();
}

} // namespace crema::protocol
