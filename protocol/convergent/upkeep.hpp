// What a replica decides about a stored convergent object without a client: when to clean it, and which of a peer's
// runs it has already collected (docs/internals/convergent.md).
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol::convergent {

/// The reasons to clean an object. Each time has an entry in the vnode's queue of due keys, unless it is 0.
struct upkeep {
  timestamp reset = 0;    ///< The oldest reset of a run that is wholly reset.
  timestamp deadline = 0; ///< When the first item or period ends.
  timestamp past = 0;     ///< The newest dependency, rounded down so that a busy key has one entry per second.
  bool has_seen = false, has_content = false, has_expiry = false;
  expiry_ms last_end = 0; ///< When the last item ends.

  bool has_only_expiry() const { return has_expiry && !has_content; }
  /// True if something is left that waits for no particular time.
  bool is_untidy() const { return has_seen || has_only_expiry(); }
};
/// Also takes the head of a large key, which has_seen while any of its slots waits for cleaning.
upkeep upkeep_of(std::string_view object);

/// False for a set, whose members cannot be incremented. Decodes no slot.
bool may_have_runs(std::string_view object);
/// Drops the live runs that `other` lacks although its clock has their last increment: they were reset and collected
/// there. join() does this itself for objects that use periods. @returns nothing if an object is malformed.
std::optional<std::string> without_collected(std::string_view object, std::string_view other,
                                             const dot_clock& other_clock);

/// The expiry of a key that readers see at this time, or 0 if it has none. Nothing: readers do not see the key.
std::optional<expiry_ms> visible_until(std::string_view object, uint64_t now_ms);

} // namespace crema::protocol::convergent
