// Recognises the files that people give to `crema load` and that it does not read.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace crema::cli {

constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";

/// @param start the first bytes of the input, after a byte order mark of UTF-8.
/// @param file its name, or "-" for standard input.
/// @returns the name of the format and the command that handles it; nothing if the input may be loadable.
std::optional<std::string> describe_other_format(std::string_view start, const std::string& file);
std::string describe_directory(const std::string& path);
/// The same for a file of commands, some of which `crema load` does not run.
std::string describe_other_commands(const std::string& file, bool is_resp);

} // namespace crema::cli
