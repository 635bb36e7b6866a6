#include "apps/dump/input_format.hpp"

#include "apps/dump/options.hpp"
#include "commands/rdb/reader.hpp"
#include "gateway/dispatch/command_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace crema::cli {

namespace {

using namespace std::string_view_literals;

struct other_format {
  std::string_view name;
  std::string_view command; ///< {} stands for the file.
};

struct magic_number {
  std::string_view bytes;
  other_format format;
};

constexpr other_format append_only_file{"an append-only file of Redis", "crema import {}"};

constexpr std::array magic_numbers{
    magic_number{"\x1F\x8B", {"compressed with gzip", "zcat {} | crema load -"}},
    magic_number{"\x28\xB5\x2F\xFD", {"compressed with zstd", "zstdcat {} | crema load -"}},
    magic_number{"\xFD\x37zXZ", {"compressed with xz", "xzcat {} | crema load -"}},
    magic_number{"BZh", {"compressed with bzip2", "bzcat {} | crema load -"}},
    magic_number{"\x04\x22\x4D\x18", {"compressed with lz4", "lz4cat {} | crema load -"}},
    magic_number{"PK\x03\x04", {"a zip archive or a spreadsheet", "unzip -p {} | crema load -"}},
    magic_number{"\xFF\xFE\0\0"sv, {"text in UTF-32", "iconv -f UTF-32 -t UTF-8 {} | crema load -"}},
    magic_number{"\0\0\xFE\xFF"sv, {"text in UTF-32", "iconv -f UTF-32 -t UTF-8 {} | crema load -"}},
    magic_number{"\xFF\xFE", {"text in UTF-16", "iconv -f UTF-16 -t UTF-8 {} | crema load -"}},
    magic_number{"\xFE\xFF", {"text in UTF-16", "iconv -f UTF-16 -t UTF-8 {} | crema load -"}},
    magic_number{"#TS:", append_only_file},
};

std::optional<other_format> binary_format(std::string_view start) {
  constexpr size_t tar_magic_offset = 257;
  for (const auto& x : magic_numbers)
    if (start.substr(0, x.bytes.size()) == x.bytes)
      return x.format;
  if (commands::rdb::has_file_header(start))
    return other_format{"an RDB file of Redis or Valkey, or an append-only file that begins with one",
                        "crema import {}"};
  if (start.size() > tar_magic_offset && start.substr(tar_magic_offset, 5) == "ustar" &&
      start.substr(0, 101).find('\0') != std::string_view::npos && start.front() != '*')
    return other_format{"a tar archive", "tar -xOf {} | crema load -"};
  if (start.size() >= 4 && start[0] != '\0' && start[1] == '\0' && start[3] == '\0')
    return other_format{"text in UTF-16", "iconv -f UTF-16LE -t UTF-8 {} | crema load -"};
  if (start.size() >= 4 && start[0] == '\0' && start[1] != '\0' && start[2] == '\0')
    return other_format{"text in UTF-16", "iconv -f UTF-16BE -t UTF-8 {} | crema load -"};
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
  return line.front() == '{' ||
         std::any_of(names.begin(), names.end(), [word](std::string_view name) { return iequals(word, name); });
}

std::optional<other_format> table_format(const std::vector<std::string_view>& lines) {
  auto first_word = lines.front().substr(0, lines.front().find(' '));
  if (std::any_of(lines.begin(), lines.end(), may_be_loadable) || gateway::resp::find_command(first_word) != nullptr)
    return std::nullopt;
  auto lines_with = [&lines](char separator) {
    return std::count_if(lines.begin(), lines.end(),
                         [separator](std::string_view x) { return x.find(separator) != std::string_view::npos; });
  };
  auto commas = lines_with(','), semicolons = lines_with(';'), tabs = lines_with('\t');
  if (commas + semicolons + tabs == 0)
    return std::nullopt;
  // Miller (the package "miller") converts a table whose first line names the columns.
  if (tabs >= std::max(commas, semicolons))
    return other_format{"a table like CSV, with tabs, whose columns must be named key and value",
                        "mlr -S --itsv --ojsonl cat {} | crema load -"};
  return other_format{"CSV, whose columns must be named key and value",
                      semicolons >= commas ? "mlr -S --icsv --ifs ';' --ojsonl cat {} | crema load -"
                                           : "mlr -S --icsv --ojsonl cat {} | crema load -"};
}

std::optional<other_format> text_format(std::string_view start) {
  auto lines = lines_in(start);
  if (lines.empty() || start.front() == '*')
    return std::nullopt;
  auto first = lines.front();
  if (first.front() == '[')
    return other_format{"a JSON array, and not one JSON object per line", "jq -c '.[]' {} | crema load -"};
  if (first == "{")
    return other_format{"indented JSON, and not one JSON object per line", "jq -c . {} | crema load -"};
  if (first.substr(0, 5) == "file " && first.find(" seq ") != std::string_view::npos)
    return other_format{"the manifest of an append-only directory of Redis", "crema import \"$(dirname {})\""};
  if (lines.size() == 1 && first.find('\r') != std::string_view::npos && start.find('\n') == std::string_view::npos)
    return other_format{"text whose lines end with CR alone", "tr '\\r' '\\n' < {} | crema load -"};
  return table_format(lines);
}

std::string describe_format(const other_format& format, const std::string& file) {
  auto is_piped = file == "-";
  return fmt::format("{} is {}; nothing was loaded. Use: {}", is_piped ? "the input" : file, format.name,
                     fmt::format(fmt::runtime(format.command), is_piped ? "FILE" : shell_word(file)));
}

} // namespace

std::optional<std::string> describe_other_format(std::string_view start, const std::string& file) {
  auto format = binary_format(start);
  if (!format)
    format = text_format(start);
  return format ? std::optional{describe_format(*format, file)} : std::nullopt;
}

std::string describe_directory(const std::string& path) {
  return fmt::format(
      "{} is a directory; nothing was loaded. Use 'crema import {}' for the append-only files of Redis, or "
      "'crema restore {}' for a backup",
      path, shell_word(path), shell_word(path));
}

std::string describe_other_commands(const std::string& file, bool is_resp) {
  if (!is_resp)
    return describe_format({"a list of commands that crema load cannot run", "redis-cli -p PORT --pipe < {}"}, file);
  return describe_format({"an append-only file (AOF) of Redis or another list of commands", append_only_file.command},
                         file);
}

} // namespace crema::cli
