#include "apps/usage/command_line.hpp"

#include "apps/usage/option_facts.hpp"
#include "base/text.hpp"

#include <CLI/CLI.hpp>

#include <map>

namespace crema::cli {

namespace {

std::map<std::string, std::vector<std::string>> shorthands() {
  return {{"status", {"ctl", "status"}}, {"set", {"put"}}};
}

std::vector<const CLI::Option*> options_named(const CLI::App& command, const std::string& name) {
  auto all = options_below(command);
  all.erase(std::remove_if(all.begin(), all.end(), [&](const auto* x) { return !x->check_name(name); }), all.end());
  return all;
}

const CLI::App* command_named(const CLI::App& family, const std::string& name) {
  auto found = family.get_subcommands([&name](const CLI::App* x) { return x->get_name() == name; });
  return found.empty() ? nullptr : found.front();
}

} // namespace

void add_shorthands(CLI::App& app) {
  app.add_subcommand("help", "Describe a command, as in `crema help ctl plan`");
  for (const auto& [name, words] : shorthands())
    app.add_subcommand(name, "The same as `crema " + joined(words, " ") + "`");
}

bool is_option_word(const std::string& word) {
  auto name = word.find_first_not_of('-');
  return name != 0 && name != std::string::npos && (word[name] < '0' || word[name] > '9');
}

bool takes_next_word(const CLI::App& command, const std::string& word) {
  auto found = is_option_word(word) ? options_named(command, word) : std::vector<const CLI::Option*>{};
  return !found.empty() &&
         std::all_of(found.begin(), found.end(), [](const auto* x) { return x->get_items_expected_min() > 0; });
}

command_line read_command_line(const CLI::App& app, std::vector<std::string> words) {
  command_line line;
  line.command = &app;
  const auto short_forms = shorthands();
  auto next = words.begin();
  while (next != words.end() && !commands_of(*line.command).empty() && !line.unknown) {
    auto word = *next++;
    auto name = word.substr(0, word.find('='));
    if (word == "help") {
      line.arguments.insert(line.arguments.begin(), "--help");
    } else if (line.command == &app && short_forms.contains(word)) {
      next = words.insert(next, short_forms.at(word).begin(), short_forms.at(word).end());
    } else if (const auto* below = command_named(*line.command, word)) {
      line.command = below;
      line.head.push_back(word);
    } else if (is_option_word(word) && line.command->get_option_no_throw(name) != nullptr) {
      line.head.push_back(word);
    } else if (is_option_word(word) && !options_named(*line.command, name).empty()) {
      line.arguments.push_back(word);
      if (next != words.end() && takes_next_word(*line.command, word))
        line.arguments.push_back(*next++);
    } else {
      line.unknown = word;
    }
  }
  line.arguments.insert(line.arguments.end(), next, words.end());
  return line;
}

} // namespace crema::cli
