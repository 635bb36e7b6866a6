// Reading a convergent object. A replica answers with an excerpt: the slots that the request names, the expiry, and a
// summary of the other slots. The coordinator joins the answers, and reads whole objects if that is not sufficient.
#pragma once

#include "base/types.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::commands {
struct key_access;
} // namespace crema::commands

namespace crema::protocol::convergent {

/// The part of a key that a request needs. The empty encoding selects the whole key.
struct selection {
  std::vector<std::string_view> members{}; ///< Sorted and distinct.
  bool with_string = false;                ///< The value, if the key is a string.
  bool with_runs = false;                  ///< All slots with runs, which a removal of the key resets.
  bool with_size = false;                  ///< The summary must be exact.

  std::string encode() const;
  static std::optional<selection> decode(std::string_view bytes);
};
/// For commands.
std::string select_for(commands::key_access access);
/// For a read of the type, size and expiry.
inline std::string select_metadata() { return selection{{}, false, false, true}.encode(); }
/// For plan_put() and plan_remove().
inline std::string select_for_replacing() { return selection{{}, false, true, false}.encode(); }

/// Returns the object itself if it is small or has several types. An excerpt does not have its object's digest.
std::optional<std::string> excerpt(std::string_view object, std::string_view encoded_selection);
/// False for an excerpt that has expired, or that was joined from excerpts which differ too much.
bool is_sufficient(std::string_view read, uint64_t now_ms);

/// What a reader sees of a key.
struct visible_value {
  bool exists = false;
  uint8_t type = 0;           ///< A commands::value_type.
  std::string value;          ///< A string, or an encoded commands::plain_collection, with only the selected members.
  uint64_t omitted_bytes = 0; ///< The size of the string or the members that were not selected.
  expiry_ms expires_at = 0;
  timestamp time = 0; ///< Of the newest write.
};
/// @returns nothing if `read` is malformed or not sufficient.
std::optional<visible_value> visible(std::string_view read, uint64_t now_ms, std::string_view encoded_selection = {});

} // namespace crema::protocol::convergent
