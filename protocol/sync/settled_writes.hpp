// What is known of all writes together, in buckets with sessions (docs/internals/causal.md).
#pragma once

#include "base/types.hpp"

namespace crema::protocol {

/// The data of a node, or of all, was put back from an older copy.
struct restored_data {
  timestamp newest = 0; ///< What the copy may hold at most,
  timestamp when = 0;   ///< and when it was used again. What was written in between it lacks.

  bool lacks(timestamp time) const { return newest < time && time <= when; }
};
/// In buckets with sessions.
struct settled_writes {
  timestamp until = 0; ///< All writes with a time up to this are with all owners of their keys.
  restored_data restored;
};

} // namespace crema::protocol
