// Bad blocks, as a node finds them after it has copied its sound data: ranges of records are gone, and noted as lost.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

struct block_damage {
  /// Recent writes are lost as well, and so are log entries and due entries. That can cost what a lost disk costs.
  bool takes_recent_writes = false;
  bool spares_strong_buckets = false;
  /// True for the nodes whose copies may be counted on.
  std::function<bool(size_t node)> is_safe;
  /// A range that the safe nodes have lost as well is damaged too, but keeps its records, in doubt or rescued.
  bool overlaps = false;
};

/// Damages only vnodes of which a safe node has the records. @pre the node does not run.
/// @returns the number of damaged vnodes.
size_t spoil_blocks(world& w, size_t node, random_stream& random, const block_damage& how);

} // namespace crema::simulation
