// Is a node of any use to clients, with the members that it reaches?
#pragma once

#include "protocol/ring/ring.hpp"

#include <set>

namespace crema::protocol {

/// @param up members that can be asked, the node itself among them.
/// @param from the coordinator, for local quorums. Without one, their majority may come from any zones.
/// @returns whether some key of the bucket can be read or written.
bool reaches_a_quorum(const ring& ring, const bucket& bucket, const std::set<node_id>& up,
                      std::optional<node_id> from = std::nullopt);

/// Whether a partition of a leaderless bucket can be read and written.
bool serves_partition(const ring& ring, const bucket& bucket, partition_id partition, const std::set<node_id>& up,
                      std::optional<node_id> from);

/// Whether more than half of the bucket's partitions can be read and written, at the latest after a failover. Some lost
/// partitions do not count, because a load balancer would then take every node out of service.
bool serves_bucket(const ring& ring, const bucket& bucket, const std::set<node_id>& up,
                   std::optional<node_id> from = std::nullopt);

/// Whether that holds for all partitions of a strong bucket.
bool serves_all_after_failover(const ring& ring, const bucket& bucket, const std::set<node_id>& up);

} // namespace crema::protocol
