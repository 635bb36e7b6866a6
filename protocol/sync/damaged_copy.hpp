// Decides whether two copies of a vnode can make up for each other's lost keys (docs/internals/damage.md).
//
// A lost key takes its state from the other copy alone. So the joined clock may keep a dot of that key only if the
// other copy has the dot too. The log names the key of each dot, except for the trimmed ones: the other copy must have
// all of those.
#pragma once

#include "base/key_ranges.hpp"
#include "protocol/data/dot_clock.hpp"

namespace crema::protocol {

struct copy_extent {
  const dot_clock& clock;
  const dot_clock& trimmed;
  const key_ranges& lost;
};

/// @returns why a refill from `source` would be wrong or useless, or null if it may go on.
inline const char* obstacle_to_refill(const copy_extent& own, const copy_extent& source) {
  auto can_fill = [](const copy_extent& from, const copy_extent& to) {
    return to.lost.empty() || from.clock.covers(to.trimmed);
  };
  if (!source.lost.empty() && own.lost.common_with(source.lost) == own.lost)
    return "the source has lost keys, and has none that are lost here";
  return can_fill(source, own) && can_fill(own, source) ? nullptr
                                                        : "one copy lacks writes that the other may have lost";
}

} // namespace crema::protocol
