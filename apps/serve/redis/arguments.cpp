#include "apps/serve/redis/arguments.hpp"

#include "apps/serve/redis/conf_file.hpp"
#include "base/text.hpp"

#include <CLI/CLI.hpp>

namespace crema::cli::serving {

namespace {

bool is_long_flag(const std::string& word) { return word.size() > 2 && word.starts_with("--"); }

/// The flag, followed by the values that the same argument holds: "--port=7000", or "--save 60 1" in a Compose file.
std::vector<std::string> words_in_flag(const std::string& argument) {
  auto end = argument.find_first_of("= \t");
  if (end == std::string::npos)
    return {argument};
  if (argument[end] == '=')
    return {argument.substr(0, end), argument.substr(end + 1)};
  auto words = words_in_line(argument);
  return words ? std::move(*words) : std::vector{argument.substr(0, end), argument.substr(end + 1)};
}

} // namespace

std::vector<std::string> regroup_serve_arguments(const CLI::App& command, const std::vector<std::string>& arguments) {
  std::vector<std::string> regrouped;
  for (auto next = arguments.begin(); next != arguments.end();) {
    if (!is_long_flag(*next)) {
      regrouped.push_back(*next++);
      continue;
    }
    auto words = words_in_flag(*next++);
    auto name = words.front() = to_lower(words.front());
    const auto* own = command.get_option_no_throw(name);
    if (own != nullptr && own->get_items_expected_min() > 0 && words.size() == 1 && next != arguments.end())
      words.push_back(*next++); // Even a password that begins with dashes.
    while ((own == nullptr || name == "--bind") && next != arguments.end() && !is_long_flag(*next))
      words.push_back(*next++);
    if (name == "--sharded" && words.size() == 1 && next != arguments.end() && (*next == "yes" || *next == "no"))
      words.push_back(*next++);
    if (name == "--sharded" && words.size() == 2)
      words = {joined(words, "=")};
    if (own == nullptr) {
      words.front().erase(0, 2);
      words = {directive_option, line_with_words(words)};
    } else if (name == "--bind" && words.size() > 2) {
      words = {name, joined({words.begin() + 1, words.end()}, " ")};
    }
    regrouped.insert(regrouped.end(), words.begin(), words.end());
  }
  return regrouped;
}

} // namespace crema::cli::serving
