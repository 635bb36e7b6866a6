// Places the target of a sharding job where the disks have room for a second copy (docs/internals/sharding.md).
//
// Invariant: every owner of the target has room for all of its partitions. Each partition keeps the number of copies,
// the group and, with n_per_zone, the zones of its row in the table.
#pragma once

#include "protocol/topology/topology_plan.hpp"

namespace crema::protocol {

struct shard_placement {
  kept_rows kept; ///< The partitions that depart from the table. They follow it after the switch (vnode_moves.hpp).
  std::vector<std::string> warnings;
};

/// Members that have room for their share keep it. The places of the others go to the members with the most room.
/// @param x a ring whose job has just begun.
or_refused<shard_placement> place_shards(const ring& x, const planning& given);

} // namespace crema::protocol
