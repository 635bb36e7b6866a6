// What a backup knows of a key: a line of JSON.
//
//   {"key": "a", "version": "5f1c", "value": "milk", "expires_at": 1797829200000}
//   {"key_base64": "/w==", "version": "07aa", "siblings": [{"value": "tea"}, {"value": "milk"}]}
//   {"key": "b", "gone": true}
//   {"key": "c", "version": "3-17", "type": "set", "commands": [["sadd", "milk", "tea"]]}
//
// A large collection has one line for each of its parts (apps/transfer/collection_part.hpp). In a strong bucket with a
// change feed, it is saved as the primary stores it instead: the head under its key, and each page under a name with
// the number of its partition. A later backup then has only the pages that have changed.
//
//   {"key": "d", "version": "3-18", "record_base64": "..."}
//
// A large crdt collection that has changed a little is saved as a patch (member_patch.hpp).
//
//   {"key": "e", "version": "changed", "type": "hash", "members": [["milk", "2"], ["tea"]]}
#pragma once

#include "apps/backup/member_patch.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

struct saved_value {
  std::string value;
  uint64_t expires_at = 0; ///< In milliseconds since 1970; 0: never.
};

struct saved_key {
  std::string key;
  std::string version;                   ///< As KV.VERSION tells it. Empty: the key is gone.
  std::vector<saved_value> values;       ///< Newest first; none in a list of keys.
  std::optional<collection_part> part{}; ///< In place of values.
  std::string record{};                  ///< Likewise: a head or a page.
  std::optional<member_patch> patch{};   ///< Likewise. A long one takes several lines.

  bool gone() const { return version.empty(); }
  bool begins_key() const { return !part || part->number == 1; }
  bool ends_key() const { return !part || part->last; }
  /// Always false for a collection in several parts.
  bool has_expired_by(uint64_t ms) const;
};

std::string to_line(const saved_key& x);
/// @returns nothing if it is no such line.
std::optional<saved_key> saved_key_in(std::string_view line);
/// The key alone, from the beginning of a line. @returns nothing if that ends within the key.
std::optional<std::string> key_at_start_of(std::string_view line);

} // namespace crema::cli
