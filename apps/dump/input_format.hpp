// Recognises the files that people give to `crema load` and that it does not read.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace crema::cli {

constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";

/// The arguments of `crema load`, which the suggested commands repeat.
struct load_arguments {
  std::string file;    ///< "-" for standard input.
  std::string options; ///< From same_options().
};

// These return the name of the format and the command that handles it, or nothing if the input may be loadable.
// `start` is the beginning of the input, after a byte order mark of UTF-8.
std::optional<std::string> describe_binary_format(std::string_view start, const load_arguments& given);
std::optional<std::string> describe_text_format(std::string_view start, const load_arguments& given);

std::string describe_directory(const load_arguments& given);
/// Describes a file of commands, some of which `crema load` does not run.
std::string describe_other_commands(const load_arguments& given, bool is_resp);

} // namespace crema::cli
