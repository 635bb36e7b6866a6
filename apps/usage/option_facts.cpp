#include "apps/usage/option_facts.hpp"

#include "base/text.hpp"

#include <CLI/CLI.hpp>

namespace crema::cli {

namespace {

bool is_one_of(std::string_view word, std::string_view words) {
  auto all = split(words);
  return std::find(all.begin(), all.end(), word) != all.end();
}

/// Names the value of a text option that has no type_name(), by the last word of the option's name.
std::string value_named_after(const std::string& option) {
  auto last = option.substr(option.rfind('-') + 1);
  if (is_one_of(last, "file config cacert cert key output") || option == "--context-out")
    return "FILE";
  return is_one_of(last, "dir out") ? "DIR" : to_upper(last);
}

} // namespace

/// The parser appends its checks to the type: "TEXT:{json,resp}", "UINT:INT in [1 - 3600]".
option_facts facts_of(const CLI::Option& option) {
  option_facts facts;
  if (option.get_items_expected_max() == 0)
    return facts;
  auto type = option.get_type_name();
  if (auto list = type.find(":{"); list != std::string::npos) {
    auto words = type.substr(list + 2, type.find('}', list) - list - 2);
    for (auto word : split(words, ','))
      facts.allowed.emplace_back(word);
    type.erase(list);
  } else if (auto range = type.find(" in ["); range != std::string::npos) {
    auto dash = type.find(" - ", range);
    facts.min = type.substr(range + 5, dash - range - 5);
    facts.max = type.substr(dash + 3, type.find(']', dash) - dash - 3);
    type.erase(type.rfind(':', range));
  }
  if (is_one_of(type, "INT UINT FLOAT"))
    facts.value = "NUMBER";
  else if (type == "TEXT")
    facts.value = option.get_positional() ? option.get_name() : value_named_after(option.get_name());
  else
    facts.value = type;
  facts.is_path = is_one_of(facts.value, "FILE DIR DIRECTORY REDIS_CONF SOURCE SHARD");
  return facts;
}

CLI::Option* refusing_empty(CLI::Option* option) {
  return option->each([name = option->get_name()](const std::string& value) {
    if (value.empty())
      throw CLI::ParseError{name + " is empty: give it a value, or leave it out", CLI::ExitCodes::ValidationError};
  });
}

std::vector<const CLI::Option*> visible_options(const CLI::App& command) {
  return command.get_options([](const CLI::Option* x) { return !x->get_group().empty(); });
}

std::vector<const CLI::Option*> options_below(const CLI::App& command) {
  auto all = visible_options(command);
  for (const auto* below : commands_of(command)) {
    auto more = options_below(*below);
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

std::vector<const CLI::App*> commands_of(const CLI::App& command) {
  return command.get_subcommands([](const CLI::App*) { return true; });
}

std::string full_name(const CLI::App& command) {
  return (command.get_parent() != nullptr ? full_name(*command.get_parent()) + " " : "") + command.get_name();
}

} // namespace crema::cli
