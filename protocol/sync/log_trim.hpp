// Chooses when to trim the entries of a vnode's log that all owners have.
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <cstdint>
#include <vector>

namespace crema::protocol {

struct trim_limits {
  uint64_t at_once = 1024; ///< The fewest dots that are trimmed together while the vnode takes writes.
  uint64_t piece_min = 64; ///< A shorter range of dots is left in the log while it can still grow.
};

/// Trims in large batches while the vnode takes writes, and trims the rest when it is idle. While a peer catches up,
/// `stable` is full of gaps. Each trimmed range leaves a range tombstone that every reader of the log pays for, so
/// short ranges wait until they have merged.
/// @param clock all dots of the vnode. @param trimmed those that have left its log.
/// @param waiting_max if short ranges have more dots, they are trimmed too: they use the room kept for absent owners.
std::vector<dot_range> ranges_to_trim(const dot_clock& clock, const dot_clock& trimmed, const dot_clock& stable,
                                      const trim_limits& limits, uint64_t waiting_max);

} // namespace crema::protocol
