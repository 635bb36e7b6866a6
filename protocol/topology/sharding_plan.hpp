// The plan that begins a sharding job (sharding_job.hpp). It moves no data of other buckets.
#pragma once

#include "protocol/link/disk_level.hpp"
#include "protocol/topology/topology_costs.hpp"
#include "protocol/topology/topology_plan.hpp"

namespace crema::protocol {

or_refused<topology_plan> plan_sharding(const ring& now, const shard_bucket& change, const planning& given);

/// The refusal of a plan that begins a job, if its share of the second copy would leave a disk low. Otherwise empty.
/// @param reserve of this node's disk, which stands for the others.
std::string lack_of_room_for_shards(const ring& after, const bytes_by_vnode& bytes,
                                    const std::map<node_id, node_usage>& usage, const disk_view& disks,
                                    uint64_t reserve);

} // namespace crema::protocol
