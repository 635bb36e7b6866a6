#include "apps/usage/completion.hpp"

#include "apps/usage/command_line.hpp"
#include "apps/usage/option_facts.hpp"
#include "base/text.hpp"

#include <CLI/CLI.hpp>

namespace crema::cli {

namespace {

constexpr const char* offer_files = "<files>\n";

std::string lines_beginning_with(const std::string& typed, const std::vector<std::string>& words) {
  std::string lines;
  for (const auto& word : words)
    if (word.starts_with(typed))
      lines += word + "\n";
  return lines;
}

/// In a value such as "all|one|NUMBER", the parts in lower case are words to type.
std::string complete_value(const CLI::Option& option, const std::string& typed) {
  auto facts = facts_of(option);
  for (auto part : split(facts.value, '|'))
    if (part == to_lower(part))
      facts.allowed.emplace_back(part);
  return facts.is_path ? offer_files : lines_beginning_with(typed, facts.allowed);
}

std::string complete_option_value(const CLI::App& command, const std::string& name, const std::string& typed) {
  for (const auto* x : options_below(command))
    if (x->check_name(name))
      return complete_value(*x, typed);
  return "";
}

std::string complete_argument(const command_line& line, const std::string& typed) {
  size_t before = 0; // Positional arguments. A "+" starts the list again, as in `ctl plan`.
  for (size_t i = 0; i < line.arguments.size(); ++i)
    if (const auto& word = line.arguments[i]; takes_next_word(*line.command, word))
      ++i;
    else if (!is_option_word(word) && word != "--")
      before = word == "+" ? 0 : before + 1;
  for (const auto* x : visible_options(*line.command)) {
    if (!x->get_positional())
      continue;
    if (before == 0 || (x->get_expected_max() > 1 && facts_of(*x).is_path))
      return complete_value(*x, typed);
    --before;
  }
  return line.command->get_allow_extras() ? offer_files : "";
}

} // namespace

std::string completions_of(const CLI::App& app, std::vector<std::string> words) {
  std::string typed;
  if (!words.empty()) {
    typed = std::move(words.back());
    words.pop_back();
  }
  auto line = read_command_line(app, std::move(words));
  const auto& command = *line.command;
  if (line.unknown)
    return "";
  if (!line.arguments.empty() && takes_next_word(command, line.arguments.back()))
    return complete_option_value(command, line.arguments.back(), typed);
  if (auto equals = typed.find('='); is_option_word(typed) && equals != std::string::npos)
    return complete_option_value(command, typed.substr(0, equals), typed.substr(equals + 1));
  std::vector<std::string> names;
  if (typed.starts_with('-')) {
    for (const auto* x : visible_options(command))
      names.push_back(x->get_name());
  } else {
    for (const auto* x : commands_of(command))
      names.push_back(x->get_name());
  }
  return names.empty() ? complete_argument(line, typed) : lines_beginning_with(typed, names);
}

} // namespace crema::cli
