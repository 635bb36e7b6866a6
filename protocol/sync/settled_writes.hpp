// Time bounds that hold for all writes of causal buckets (docs/internals/causal.md).
#pragma once

#include "base/types.hpp"

namespace crema::protocol {

/// The data of a node, or of all nodes, was restored from a backup.
struct restored_data {
  timestamp newest = 0; ///< The backup has no write with a later time.
  timestamp when = 0;   ///< The time of the restore. The backup lacks the writes between the two times.

  bool lacks(timestamp time) const { return newest < time && time <= when; }
};

struct settled_writes {
  timestamp until = 0; ///< Every write with a time up to this has reached all owners of its key.
  restored_data restored;
};

} // namespace crema::protocol
