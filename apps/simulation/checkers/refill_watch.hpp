// Checks that a refill loses no write: the copy that replaces a vnode has every dot that the vnode had. The replica may
// have acknowledged those writes. Other owners usually send them again, which hides the loss from all later checks.
#pragma once

#include "apps/simulation/checkers/stored_vnodes.hpp"

namespace crema::simulation {

class refill_watch {
public:
  /// Remembers the vnodes that the store holds as an owner, before a batch is written.
  explicit refill_watch(const storage::store& before);

  /// The first lost dot of each vnode that the batch has replaced by its copy.
  std::map<vnode_id, dot> lost_writes(const storage::store& after) const;

private:
  std::map<vnode_id, stored_vnode> owned_;
};

} // namespace crema::simulation
