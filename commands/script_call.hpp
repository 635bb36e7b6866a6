// The permissions of a script, on their way from the client's node to the primary.
#pragma once

#include "base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::commands {

/// What a script may do. It travels as the name of the command: "eval", or "eval DENIED,DENIED FUNCTION".
/// Released versions know only the first form.
struct script_call {
  enum class reach : uint8_t {
    all,      ///< Also KEYS, FLUSHDB and their like.
    named,    ///< Any key whose name it knows.
    declared, ///< The keys among its arguments.
  };
  /// Precedes a name in `denied` if the client's node does not have that command at all.
  static constexpr char disabled_mark = '-';
  /// Precedes an encoded key_pattern in `denied`. With reach::declared, the script may also use the keys
  /// that match it. Older primaries take it for an unknown command, and admit only the declared keys.
  static constexpr char pattern_mark = '~';
  /// Precedes an encoded channel pattern in `denied`. If there is such an entry, the script may publish only on
  /// channels that match one. An empty pattern matches none. The client's node checks again, for older primaries.
  static constexpr char channel_mark = '&';

  reach keys = reach::all;
  bool read_only = false;
  std::vector<std::string> denied{}; ///< Commands that its user must not run.
  std::string function{};            ///< Not empty: the script is a library, and this function of it is called.
};
/// A key pattern of a user.
struct key_pattern {
  std::string text;
  bool reads = true, writes = true;

  /// @param use bits of key_use.
  bool grants(unsigned use) const;
  friend bool operator==(const key_pattern&, const key_pattern&) = default;
};
/// Entries for script_call::denied, and the reverse. Nothing: the entry is of another kind.
std::string entry_of_pattern(const key_pattern& x);
std::optional<key_pattern> pattern_in(std::string_view entry);
std::string entry_of_channel(std::string_view pattern);
std::optional<std::string> channel_in(std::string_view entry);

std::string name_of(const script_call& x);
/// Nothing: the command, in any case of letters, is no script.
std::optional<script_call> script_call_of(std::string_view name);
/// Checks the third argument of EVAL or FCALL. @param arguments_count includes the command's name, and is at least 3.
result<size_t> script_key_count(std::string_view count, size_t arguments_count);

} // namespace crema::commands
