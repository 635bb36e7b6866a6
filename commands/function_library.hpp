// A library of FUNCTION LOAD: its code, and the functions that the code registers.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::commands {

/// The flags of scripts and functions. Only the first two have an effect. The ring stores flags by their position here.
constexpr std::array<std::string_view, 5> script_flags{"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                                       "allow-cross-slot-keys"};

constexpr uint64_t allow_oom_bit = 2;

struct library_function {
  std::string name;
  std::optional<std::string> description;
  uint64_t flags = 0; ///< Bit i stands for script_flags[i].

  bool writes() const { return (flags & 1) == 0; }
};

struct function_library {
  /// The ring has no more room for all libraries together, so more is refused before it is compiled or copied.
  static constexpr size_t bytes_max = size_t{1} << 20;
  static constexpr auto too_large =
      "ERR the function libraries would take more than 1 MiB together: delete one, or use EVALSHA";

  std::string name;
  std::string code; ///< With its first line, "#!lua name=...".
  std::vector<library_function> functions;
};

} // namespace crema::commands
