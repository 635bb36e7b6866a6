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
  /// Precedes an encoded script_pattern in `denied`. With reach::declared, the script may also use the keys
  /// that match it. Older primaries take it for an unknown command, and admit only the declared keys.
  static constexpr char pattern_mark = '~';

  reach keys = reach::all;
  bool read_only = false;
  std::vector<std::string> denied{}; ///< Commands that its user must not run.
  std::string function{};            ///< Not empty: the script is a library, and this function of it is called.
};
/// A key pattern of the script's user.
struct script_pattern {
  std::string text;
  bool reads = true, writes = true;
};
/// An entry for script_call::denied, and the reverse. Nothing: the entry is no pattern.
std::string entry_of_pattern(const script_pattern& x);
std::optional<script_pattern> pattern_in(std::string_view entry);

std::string name_of(const script_call& x);
/// Nothing: the command, in any case of letters, is no script.
std::optional<script_call> script_call_of(std::string_view name);
/// Checks the third argument of EVAL or FCALL. @param arguments_count includes the command's name, and is at least 3.
result<size_t> script_key_count(std::string_view count, size_t arguments_count);

} // namespace crema::commands
