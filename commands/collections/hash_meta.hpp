// The meta of a hash. Its format is persistent (docs/internals/formats.md):
//
//   varint next serial number | with deadlines: varint next | varint last | varint horizon | varint behind
//
// It tells the primary when a hash needs attention, without a read of its pages.
#pragma once

#include "commands/keyspace.hpp"

namespace crema::commands {

struct hash_meta {
  uint64_t next_serial = 0;
  expiry_ms next = 0; ///< The earliest deadline after the horizon. 0: none.
  expiry_ms last = 0; ///< The latest deadline. 0: no field has one.
  /// Fields with a deadline up to this one have expired, whatever the clock says. 0: all such fields have been freed.
  expiry_ms horizon = 0;
  uint64_t behind = 0; ///< The number of those fields.

  static hash_meta decode(std::string_view bytes);
  std::string encode() const;
};

/// The moments at which a key changes without a command. 0 means never.
struct key_deadlines {
  expiry_ms ends_at = 0;    ///< The key expires, or the last of its fields does.
  expiry_ms changes_at = 0; ///< The key or the next of its fields expires.
  expiry_ms due_at = 0;     ///< As `changes_at`, but in the past while expired fields have yet to be freed.
  bool has_fields = false;  ///< Some field has a deadline.
};

key_deadlines deadlines_of_hash(std::string_view head, expiry_ms expires_at);
inline key_deadlines deadlines_of(value_type type, std::string_view value, expiry_ms expires_at) {
  return type == value_type::hash ? deadlines_of_hash(value, expires_at)
                                  : key_deadlines{expires_at, expires_at, expires_at};
}
inline key_deadlines deadlines_of(const entry& x) { return deadlines_of(x.type, x.value, x.expires_at); }

/// The earlier of two deadlines, of which 0 means never.
constexpr expiry_ms earlier_deadline(expiry_ms a, expiry_ms b) { return a == 0 || (b != 0 && b < a) ? b : a; }

} // namespace crema::commands
