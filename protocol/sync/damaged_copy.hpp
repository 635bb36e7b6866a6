// Decides whether and how two copies of a vnode make up for each other's lost keys (docs/internals/damage.md).
//
// A lost key or slot takes its state from the other copy. So the joined clock may keep a write of it only if the
// other copy or a value in doubt has that write. The log names the key of each dot, except for the trimmed ones: the
// other copy must have all of those.
#pragma once

#include "protocol/data/vnode_losses.hpp"

#include <set>

namespace crema::protocol {

struct copy_extent {
  const dot_clock& clock;
  const dot_clock& trimmed;
  const key_ranges& lost;
  const key_remnants& remnants;
  bool is_whole = true; ///< False: it is damaged, is being filled, or comes from a backup.
};

/// The outcome of a refill. A remnant that it does not name is replaced by the source's key.
struct refill_outcome {
  std::set<std::string, std::less<>> joined; ///< The own remnants that are joined with the source's key, slot by slot.
  std::set<std::string, std::less<>> kept;   ///< Those that stay as they are, because the source cannot add to them.
  key_ranges lost;                           ///< What the vnode still lacks afterwards.
  key_remnants remnants;
};

/// A point beside the lost keys of a crdt vnode: some of them may be large keys, which keep no value in doubt. Pooling
/// cannot bring those back, so it does not end the damage. It is stored and on the wire.
constexpr std::string_view large_keys_mark = "r";
/// Sets or removes that point. It never stays without a lost key.
void mark_large_keys(key_ranges& lost, bool may_be_lost);

refill_outcome outcome_of_refill(const copy_extent& own, const copy_extent& source);

/// True if `from` has every write that the lost keys of `to` may have had and that its log no longer names.
inline bool can_fill(const copy_extent& from, const copy_extent& to) {
  return to.lost.empty() || from.clock.covers(to.trimmed);
}

/// @returns why a refill from `source` would be wrong or useless, or null if it may go on.
/// @param is_last_resort as in refill_task. The source may then lack trimmed writes, but must be a whole vnode or an
/// old copy, and not an empty disk: an operator decides about keys of which nothing is left.
const char* obstacle_to_refill(const copy_extent& own, const copy_extent& source, bool is_last_resort);

} // namespace crema::protocol
