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

/// The first byte of an encoding. Objects and heads are stored. A head stands for a large key, and a part carries some
/// of its slots to a peer (large/stored_key.hpp).
enum class form : uint8_t { object = 0x40, excerpt = 0x41, intent = 0x42, head = 0x43, part = 0x44 };
/// Added to the form of what replicas and coordinators exchange, once all members know expiry periods.
constexpr uint8_t periods_bit = 8;

inline bool has_form(std::string_view bytes, form x) {
  return !bytes.empty() && (bytes[0] & ~periods_bit) == static_cast<int>(x);
}
inline bool is_head(std::string_view bytes) { return has_form(bytes, form::head); }
inline bool uses_periods(std::string_view bytes) { return !bytes.empty() && (bytes[0] & periods_bit) != 0; }
/// True for all forms but intents. Checks only the first byte.
inline bool is_object(std::string_view bytes) {
  return has_form(bytes, form::object) || has_form(bytes, form::excerpt) || is_head(bytes) ||
         has_form(bytes, form::part);
}

/// Commutative, associative and idempotent. It also joins the pasts, and expanded excerpts of one selection.
/// @param is_read also leaves out a run that a replica lacks although a removal there has seen it. The reset of that
/// run is on its way, and a stored object has to wait for it.
std::optional<std::string> join(std::string_view a, std::string_view b, bool is_read = false);
/// Adds a replica's clock to the key's `seen`. Replicas exchange objects in this form. The result is never empty.
/// @param with_periods the result uses_periods(). It does in any case if the object has a period.
std::optional<std::string> expand(std::string_view object, const dot_clock& clock, bool with_periods = false);
/// Removes the clock from each `seen`, and drops the runs that were wholly reset at or before `horizon`.
/// @param drops_final also drops the final runs of which the clock has all increments.
/// @returns empty bytes if nothing is left.
std::optional<std::string> strip(std::string_view object, const dot_clock& clock, timestamp horizon = 0,
                                 bool drops_final = false);
/// Covers the cells and the runs that are not wholly reset. 0: there are none.
std::optional<uint64_t> digest(std::string_view object);

/// The key's `seen`. For an expanded object this is the context of the read.
std::optional<dot_clock> context_of(std::string_view object);
/// The clocks of the replicas that have expanded the object. Empty unless it uses_periods().
dot_clock clocks_of(std::string_view object);
/// The encoded dependencies (causes.hpp). Empty if there are none, or if the object is malformed.
std::string_view past_in(std::string_view object);
/// Replaces the dependencies. @returns empty bytes if nothing is left.
std::optional<std::string> with_past(std::string_view object, std::string_view past);

struct object_facts {
  timestamp newest = 0; ///< Of all cells, increments and resets.
};
/// Checks the whole encoding, which the other functions do only for the slots that they decode.
std::optional<object_facts> examine(std::string_view object);
/// True if this is a well-formed delta of the write `id`.
bool is_delta_of(std::string_view delta, const dot& id);
/// The distinct writes of the cells, and the newest increment of each run that is not wholly reset, ordered by dot.
std::vector<std::pair<dot, timestamp>> writes_of(std::string_view object);

} // namespace crema::protocol::convergent
