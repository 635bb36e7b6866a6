#include "apps/dump/input_format.hpp"

#include "apps/transfer/options.hpp"
#include "commands/rdb/reader.hpp"
#include "gateway/wire/command_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace crema::cli {

namespace {

using namespace std::string_view_literals;

struct other_format {
  std::string_view name;
  std::string_view filter{};  ///< The command that converts the file {} for `crema load`; empty: use `crema import`.
  bool is_compressed = false; ///< The content may also be one for `crema import`.
};

struct magic_number {
  std::string_view bytes;
  other_format format;
};

constexpr other_format append_only_file{"an append-only file of Redis"};

constexpr std::array magic_numbers{
    magic_number{"\x1F\x8B", {"compressed with gzip", "zcat {}", true}},
    magic_number{"\x28\xB5\x2F\xFD", {"compressed with zstd", "zstdcat {}", true}},
    magic_number{"\xFD\x37zXZ", {"compressed with xz", "xzcat {}", true}},
    magic_number{"BZh", {"compressed with bzip2", "bzcat {}", true}},
    magic_number{"\x04\x22\x4D\x18", {"compressed with lz4", "lz4cat {}", true}},
    magic_number{"PK\x03\x04", {"a zip archive or a spreadsheet", "unzip -p {}"}},
    magic_number{"\xFF\xFE\0\0"sv, {"text in UTF-32", "iconv -f UTF-32 -t UTF-8 {}"}},
    magic_number{"\0\0\xFE\xFF"sv, {"text in UTF-32", "iconv -f UTF-32 -t UTF-8 {}"}},
    magic_number{"\xFF\xFE", {"text in UTF-16", "iconv -f UTF-16 -t UTF-8 {}"}},
    magic_number{"\xFE\xFF", {"text in UTF-16", "iconv -f UTF-16 -t UTF-8 {}"}},
    magic_number{"#TS:", append_only_file},
};

std::optional<other_format> binary_format(std::string_view start) {
  constexpr size_t tar_magic_offset = 257;
  for (const auto& x : magic_numbers)
    if (start.starts_with(x.bytes))
      return x.format;
  if (commands::rdb::has_file_header(start))
    return other_format{"an RDB file of Redis or Valkey, or an append-only file that begins with one"};
  if (start.size() > tar_magic_offset && start.substr(tar_magic_offset, 5) == "ustar" &&
      start.substr(0, 101).contains('\0') && start.front() != '*')
    return other_format{"a tar archive", "tar -xOf {}"};
  if (start.size() >= 4 && start[0] != '\0' && start[1] == '\0' && start[3] == '\0')
    return other_format{"text in UTF-16", "iconv -f UTF-16LE -t UTF-8 {}"};
  if (start.size() >= 4 && start[0] == '\0' && start[1] != '\0' && start[2] == '\0')
    return other_format{"text in UTF-16", "iconv -f UTF-16BE -t UTF-8 {}"};
  return std::nullopt;
}

/// The lines that are not blank, without the space around them.
std::vector<std::string_view> lines_in(std::string_view text) {
  std::vector<std::string_view> lines;
  for (size_t at = 0; (at = text.find_first_not_of(" \t\r\n", at)) != std::string_view::npos;) {
    auto line = text.substr(at, text.find('\n', at) - at);
    at += line.size();
    lines.push_back(line.substr(0, line.find_last_not_of(" \t\r") + 1));
  }
  return lines;
}

/// A table can have rows that begin with the name of a command, so only the commands of `crema load` count here.
bool may_be_loadable(std::string_view line) {
  auto word = line.substr(0, line.find_first_of(" \t"));
  auto names = {"set"sv, "setex"sv, "psetex"sv, "select"sv, "del"sv};
  return line.front() == '{' || any_of(names, [word](std::string_view name) { return iequals(word, name); });
}

std::optional<other_format> table_format(const std::vector<std::string_view>& lines) {
  auto first_word = lines.front().substr(0, lines.front().find(' '));
  if (any_of(lines, may_be_loadable) || gateway::resp::find_command(first_word) != nullptr)
    return std::nullopt;
  auto lines_with = [&lines](char separator) {
    return count_if(lines, [separator](std::string_view x) { return x.contains(separator); });
  };
  auto commas = lines_with(','), semicolons = lines_with(';'), tabs = lines_with('\t');
  if (commas + semicolons + tabs == 0)
    return std::nullopt;
  // Miller (the package "miller") converts a table whose first line names the columns.
  if (tabs >= std::max(commas, semicolons))
    return other_format{"a table like CSV, with tabs, whose columns must be named key and value",
                        "mlr -S --itsv --ojsonl cat {}"};
  return other_format{"CSV, whose columns must be named key and value", semicolons >= commas
                                                                            ? "mlr -S --icsv --ifs ';' --ojsonl cat {}"
                                                                            : "mlr -S --icsv --ojsonl cat {}"};
}

std::optional<other_format> text_format(std::string_view start) {
  auto lines = lines_in(start);
  if (lines.empty() || start.front() == '*')
    return std::nullopt;
  auto first = lines.front();
  if (first.front() == '[')
    return other_format{"a JSON array, and not one JSON object per line", "jq -c '.[]' {}"};
  if (first == "{")
    return other_format{"indented JSON, and not one JSON object per line", "jq -c . {}"};
  if (first.starts_with("file ") && first.contains(" seq "))
    return other_format{"the manifest of an append-only directory of Redis"};
  if (lines.size() == 1 && first.contains('\r') && !start.contains('\n'))
    return other_format{"text whose lines end with CR alone", "tr '\\r' '\\n' < {}"};
  return table_format(lines);
}

std::string refusal(const std::string& file, std::string_view format, std::string_view command) {
  return fmt::format("{} is {}; nothing was loaded. Use: {}", file == "-" ? "the input" : file, format, command);
}

std::string file_word(const std::string& file) { return file == "-" ? "FILE" : shell_word(file); }

std::string describe_format(const other_format& format, const load_arguments& given) {
  if (format.filter.empty())
    return refusal(given.file, format.name, "crema import " + shell_word(given.file) + given.options);
  auto filter = fmt::format(fmt::runtime(format.filter), file_word(given.file));
  auto text = refusal(given.file, format.name, filter + " | crema load -" + given.options);
  if (format.is_compressed)
    text +=
        fmt::format("\nIf it holds an RDB or an append-only file, use: {} | crema import -{}", filter, given.options);
  return text;
}

} // namespace

std::optional<std::string> describe_binary_format(std::string_view start, const load_arguments& given) {
  auto format = binary_format(start);
  return format ? std::optional{describe_format(*format, given)} : std::nullopt;
}

std::optional<std::string> describe_text_format(std::string_view start, const load_arguments& given) {
  auto format = text_format(start);
  return format ? std::optional{describe_format(*format, given)} : std::nullopt;
}

std::string describe_directory(const load_arguments& given) {
  return fmt::format("{0} is a directory; nothing was loaded. Use 'crema import {1}{2}' for the append-only files of "
                     "Redis, or 'crema restore {1}{2}' for a backup",
                     given.file, shell_word(given.file), given.options);
}

std::string describe_other_commands(const load_arguments& given, bool is_resp) {
  if (is_resp)
    return describe_format({"an append-only file (AOF) of Redis or another list of commands"}, given);
  return refusal(given.file, "a list of commands that crema load cannot run",
                 "redis-cli -p PORT --pipe < " + file_word(given.file));
}

} // namespace crema::cli
