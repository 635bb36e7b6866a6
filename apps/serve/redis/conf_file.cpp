#include "apps/serve/redis/conf_file.hpp"

#include "base/saved_text.hpp"
#include "base/text.hpp"
#include "gateway/wire/parser.hpp"
#include "storage/files.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <memory>

#include <glob.h>

namespace crema::cli::serving {

namespace {

/// The files that match a pattern, in the order of their names.
std::vector<std::string> files_matching(const std::string& pattern) {
  glob_t found{};
  const std::unique_ptr<glob_t, decltype(&::globfree)> owner{&found, &::globfree};
  if (::glob(pattern.c_str(), 0, nullptr, &found) != 0)
    return {};
  return {found.gl_pathv, found.gl_pathv + found.gl_pathc};
}

class conf_reader {
public:
  result<void> add_file(const std::string& file) {
    constexpr size_t depth_max = 16, files_max = 1000;
    if (open_.size() == depth_max || ++files_ > files_max)
      return fail(file + " includes itself, or there are too many includes");
    auto content = storage::read_file(file == "-" ? "/dev/stdin" : file);
    if (!content.bytes)
      return fail(content.what.ok() ? file + " does not exist" : content.what.error);
    auto lines = content_lines(*content.bytes);
    if (!lines)
      return fail(file + " " + lines.error().text);
    open_.push_back(file);
    for (auto [number, line] : *lines) {
      if (without_blanks(line).front() == '{')
        return fail(file + " is not a redis.conf. Pass a JSON file with --config");
      CREMA_CHECK(add_line(line, fmt::format("{}:{}: ", file, number)));
    }
    open_.pop_back();
    return {};
  }

  /// @param place what precedes the name in messages.
  result<void> add_line(std::string_view line, const std::string& place) {
    auto words = words_in_line(line);
    if (!words)
      return fail(place + words.error().text);
    if (words->empty())
      return {};
    auto name = to_lower(words->front());
    if (std::any_of(name.begin(), name.end(), [](char c) { return c <= ' ' || c > '~'; }))
      return fail(place + "this is not a line of a redis.conf");
    if (auto end = name.find_first_of("=:"); end != std::string::npos) // The rest may be a password.
      return fail(
          fmt::format("{}{:.64}: needs a space before its value, not '{}'", place, name.substr(0, end), name[end]));
    directive x{name, {words->begin() + 1, words->end()}, place + name.substr(0, 64)};
    if (name == "include")
      return include(x);
    if (name == "dir" && !x.values.empty())
      dir_ = x.values.front();
    all.push_back(std::move(x));
    return {};
  }

  std::vector<directive> all;

private:
  /// Redis looks for a relative path in the last `dir`, or else in its working directory. A file that has moved
  /// together with its includes finds them beside it.
  result<void> include(const directive& x) {
    if (x.values.size() != 1)
      return x.wrong("needs one value");
    const auto& path = x.values.front();
    auto beside = std::filesystem::path{open_.empty() ? "" : open_.back()}.parent_path();
    std::vector<std::string> files;
    for (const auto& base : {dir_, std::filesystem::path{}, beside})
      if (files.empty())
        files = files_matching(base / path);
    if (files.empty() && path.find_first_of("*?[") == std::string::npos)
      return x.wrong(path + " does not exist");
    for (const auto& file : files)
      CREMA_CHECK(add_file(file));
    return {};
  }

  std::vector<std::string> open_; // The files that are being read, the innermost last.
  size_t files_ = 0;
  std::filesystem::path dir_;
};

} // namespace

result<std::vector<std::string>> words_in_line(std::string_view line) {
  using gateway::resp::request_parser;
  request_parser parser;
  auto command = fmt::format(" {}\n", line); // An inline command has the same syntax. The space rules out an array.
  auto status = parser.next(command).what;
  if (status == request_parser::status::error)
    return fail(command.size() > gateway::resp::inline_bytes_max ? "the line is too long" : "unbalanced quotes");
  if (status != request_parser::status::command)
    return std::vector<std::string>{};
  return std::vector<std::string>{parser.arguments().begin(), parser.arguments().end()};
}

std::string line_with_words(const std::vector<std::string>& words) {
  return joined(words, " ", [](const std::string& word) {
    std::string text;
    for (char c : word)
      text += c == '\n' ? "\\n" : c == '"' || c == '\\' ? std::string{'\\', c} : std::string{c};
    return '"' + text + '"';
  });
}

result<std::vector<directive>> read_directives(const std::string& file, const std::vector<std::string>& flags) {
  conf_reader reader;
  if (!file.empty())
    CREMA_CHECK(reader.add_file(file));
  for (const auto& line : flags)
    CREMA_CHECK(reader.add_line(line, "--"));
  return std::move(reader.all);
}

} // namespace crema::cli::serving
