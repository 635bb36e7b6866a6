// Reading a convergent object. A replica answers with an excerpt: the slots that the request names, the periods, and a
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
  // Release 0.4 does not know the rest.
  std::string_view query{};     ///< Commands that need all members. The replicas of a large key run them.
  std::string_view registers{}; ///< A sketch with the registers that PFADD needs.
  /// A large key with more slots that have runs gives only some of them, beginning after the slot `runs_after`.
  uint64_t runs_max = usual_runs_max;
  std::string_view runs_after{};

  static constexpr uint64_t usual_runs_max = 16'384, runs_per_step = 2048;
  /// Outside a transaction, a longer range of a large key is removed in steps.
  static constexpr size_t trimmed_max = 16'384, trimmed_per_step = 4096;

  std::string encode() const;
  static std::optional<selection> decode(std::string_view bytes);
};
/// For commands. @param request these commands, encoded. Without it, a command that needs all members reads them.
std::string select_for(commands::key_access access, std::string_view request = {});
/// A selection for replicas of release 0.4 that covers this one.
std::string without_extensions(std::string_view encoded_selection);
/// For a read of the type, size and expiry.
inline std::string select_metadata() { return selection{{}, false, false, true}.encode(); }
/// For plan_put() and plan_remove().
inline std::string select_for_replacing() { return selection{{}, false, true, false}.encode(); }

/// Returns the object itself if it is small or has several types. An excerpt does not have its object's digest.
/// @param now_ms 0 gives the summary of release 0.4, which counts expired members too.
std::optional<std::string> excerpt(std::string_view object, std::string_view encoded_selection, uint64_t now_ms = 0);
/// False for an excerpt that has partly expired, or that was joined from excerpts which differ too much.
bool is_sufficient(std::string_view read, uint64_t now_ms);

/// What a reader sees of a key.
struct visible_value {
  bool exists = false;
  uint8_t type = 0;           ///< A commands::value_type.
  std::string value;          ///< A string, or an encoded commands::plain_collection, with only the selected members.
  uint64_t omitted_bytes = 0; ///< The size of the string or the members that were not selected.
  expiry_ms expires_at = 0;
  timestamp time = 0;    ///< Of the newest write.
  bool is_reply = false; ///< `value` is the encoded reply to the query of the selection.
  /// For a collection that is read whole or `with_size`. The hash covers all slots, also those that were not selected.
  uint64_t members = 0, content_hash = 0;
};
/// @returns nothing if `read` is malformed or not sufficient.
std::optional<visible_value> visible(std::string_view read, uint64_t now_ms, std::string_view encoded_selection = {});

} // namespace crema::protocol::convergent
