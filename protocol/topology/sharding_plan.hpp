// The plan that begins a sharding job (sharding_job.hpp). It moves no data of other buckets.
#pragma once

#include "protocol/topology/topology_plan.hpp"

namespace crema::protocol {

or_refused<topology_plan> plan_sharding(const ring& now, const shard_bucket& change, const planning& given);

} // namespace crema::protocol
