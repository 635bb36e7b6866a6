// A key with its values, as `crema dump` writes it and `crema load` reads it:
//
//   {"bucket": "carts", "key": "a", "value": "milk", "expires_at": 1797829200000}
//   {"bucket": "carts", "key_base64": "/w==", "siblings": [{"value": "milk"}, {"value_base64": "/g=="}]}
//   {"bucket": "shop", "key": "b", "type": "set", "commands": [["sadd", "milk", "tea"]]}
//   {"bucket": "shop", "key": "b", "gone": true}
//   {"bucket": "shop", "flush": true}
//   {"complete_until": 1797829200000}
//
// or as the commands of Redis that write it. A large collection takes several records (collection_part.hpp).
#pragma once

#include "apps/client/resp_client.hpp"
#include "apps/transfer/collection_part.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace crema::cli {

struct stored_value {
  std::string value;
  uint64_t ttl_ms = 0;     ///< From the load on, as older dumps say it.
  uint64_t expires_at = 0; ///< In milliseconds since 1970. Both 0: it does not expire.
};

struct record {
  /// Only `crema dump --follow` writes other kinds than `state`. They have no values.
  enum class kind : uint8_t { state, gone, flush, checkpoint };

  std::string bucket; ///< Empty: not said.
  std::string key;
  std::vector<stored_value> values; ///< Newest first; at least one, unless the key holds a collection.
  std::optional<collection_part> part{};
  kind what = kind::state;
  uint64_t complete_ms = 0; ///< checkpoint: all writes that were acknowledged before this time have been written.
};

/// Moves the values out of [version, [value ...], [expiry ...]], the reply to KV.VERSION VALUES.
result<std::vector<stored_value>> values_in_reply(resp_reply& told);

/// One line.
std::string to_json(const record& x);
/// @returns the record, or what is wrong and what is allowed.
std::variant<record, std::string> from_json(std::string_view line);

/// SET with PX or PXAT. @param value one of the record's.
command_words set_command(const record& x, const stored_value& value);
/// Of SET, SETEX and PSETEX. @returns the record, or what is wrong and what is allowed.
std::variant<record, std::string> from_command(const std::vector<std::string_view>& words);

} // namespace crema::cli
