// Finds the buckets that are spread over the nodes while their clients are not.
#pragma once

#include "protocol/sizes/cluster_sizes.hpp"

namespace crema::protocol {

/// A sentence with advice for each such bucket of which one node takes most requests, and far more than its share.
std::vector<std::string> uneven_load(const ring& known, const cluster_sizes& sizes, bool slots_by_owner);

/// Suggests to shard each bucket in one partition that makes its owners much fuller than another member, and
/// names the members for which the partitions of a sharded bucket still wait.
std::vector<std::string> uneven_data(const ring& known, const cluster_sizes& sizes);

} // namespace crema::protocol
