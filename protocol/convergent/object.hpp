// The state of a key in a bucket with "conflict": "crdt". A key is a map of slots (slot.hpp), and a delta is itself an
// object. All functions take and return encoded objects, and fail on malformed ones. Empty bytes are the empty object.
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::protocol::convergent {

/// The first byte of an encoding. Only objects are stored.
enum class form : uint8_t { object = 0x40, excerpt = 0x41, intent = 0x42 };

inline bool has_form(std::string_view bytes, form x) { return !bytes.empty() && bytes[0] == static_cast<char>(x); }
/// True for objects and excerpts. Checks only the first byte.
inline bool is_object(std::string_view bytes) {
  return has_form(bytes, form::object) || has_form(bytes, form::excerpt);
}

/// Commutative, associative and idempotent. It also joins the pasts, and expanded excerpts of one selection.
std::optional<std::string> join(std::string_view a, std::string_view b);
/// Adds a replica's clock to the key's `seen`. Replicas exchange objects in this form. The result is never empty.
std::optional<std::string> expand(std::string_view object, const dot_clock& clock);
/// Removes the clock from each `seen`, and drops the runs that were wholly reset at or before `horizon`.
/// @returns empty bytes if nothing is left.
std::optional<std::string> strip(std::string_view object, const dot_clock& clock, timestamp horizon = 0);
/// Covers the cells and the runs that are not wholly reset. 0: there are none.
std::optional<uint64_t> digest(std::string_view object);

/// The key's `seen`. For an expanded object this is the context of the read.
std::optional<dot_clock> context_of(std::string_view object);
/// The encoded dependencies (causes.hpp). Empty if there are none, or if the object is malformed.
std::string_view past_in(std::string_view object);
/// Replaces the dependencies. @returns empty bytes if nothing is left.
std::optional<std::string> with_past(std::string_view object, std::string_view past);

/// What a replica needs to schedule the cleaning of an object.
struct object_facts {
  timestamp newest = 0;                         ///< Of all cells, increments and resets.
  timestamp oldest_reset = 0, newest_reset = 0; ///< The horizons for the wholly reset runs. 0: there are none.
  expiry_ms deadline = 0;                       ///< Of the newest expiry. 0: none.
  bool has_content = false;                     ///< There is a value or a member, which may have expired.
  bool has_expiry_cell = false;                 ///< Without content, it needs a purge even if it has no deadline.
  bool has_seen = false;                        ///< The key or a slot has a `seen`.
};
/// Checks the whole encoding, which the other functions do only for the slots that they decode.
std::optional<object_facts> examine(std::string_view object);
/// True if this is a well-formed delta of the write `id`.
bool is_delta_of(std::string_view delta, const dot& id);
/// The distinct writes of the cells, and the newest increment of each run that is not wholly reset, ordered by dot.
std::vector<std::pair<dot, timestamp>> writes_of(std::string_view object);

} // namespace crema::protocol::convergent
