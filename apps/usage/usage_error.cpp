#include "apps/usage/usage_error.hpp"

#include "apps/usage/command_line.hpp"
#include "apps/usage/option_facts.hpp"
#include "base/containers.hpp"
#include "base/text.hpp"
#include "config/schema.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <map>

namespace crema::cli {

namespace {

/// Empty if no candidate is near. Leading dashes are not compared, so "-address" finds "--address".
std::string nearest_word(const std::string& word, const std::vector<std::string>& candidates) {
  auto bare = [](std::string text) {
    text.erase(0, text.find_first_not_of('-'));
    std::replace(text.begin(), text.end(), '-', '_'); // config::nearest() compares with underscores.
    return text;
  };
  std::vector<std::string> names(candidates.size());
  std::transform(candidates.begin(), candidates.end(), names.begin(), bare);
  auto found = std::find(names.begin(), names.end(), config::nearest(bare(word), names));
  return found == names.end() || bare(word).size() < 2 ? "" : candidates[static_cast<size_t>(found - names.begin())];
}

std::string with_guess(const std::string& problem, const std::string& guess) {
  return guess.empty() ? problem : problem + ", did you mean \"" + guess + "\"?";
}

/// A correct name in the wrong place, as in `jobs` or `ctl explain`, is suggested before any similar spelling.
std::string nearest_command(const CLI::App& family, const std::string& word) {
  if (const auto* above = family.get_parent())
    for (const auto* x : commands_of(*above))
      if (x->get_name() == word)
        return full_name(*x);
  std::vector<std::string> names;
  for (const auto* x : commands_of(family)) {
    names.push_back(x->get_name());
    for (const auto* below : commands_of(*x))
      if (below->get_name() == word)
        return x->get_name() + " " + word;
  }
  return nearest_word(word, names);
}

std::string with_pointer_to_help(const std::string& problem, const CLI::App& command) {
  return fmt::format("{}\n'{} --help' lists the {}.", problem, full_name(command),
                     commands_of(command).empty() ? "options" : "commands");
}

} // namespace

std::string explain_unknown_word(const CLI::App& command, const std::string& word) {
  if (!is_option_word(word))
    return with_pointer_to_help(with_guess("unknown command \"" + word + "\"", nearest_command(command, word)),
                                command);
  std::vector<std::string> names;
  for (const auto* x : options_below(command))
    if (!x->get_lnames().empty())
      names.push_back(x->get_name());
  auto name = word.substr(0, word.find('=')); // The value may be a password.
  static const std::map<std::string, std::string> of_redis_cli{{"-p", "--address"},     {"--port", "--address"},
                                                               {"--host", "--address"}, {"-u", "--address"},
                                                               {"-n", "--bucket"},      {"--db", "--bucket"}};
  auto guess = value_or(of_redis_cli, name, {});
  return with_pointer_to_help(
      with_guess("unknown option \"" + name + "\"", contains(names, guess) ? guess : nearest_word(name, names)),
      command);
}

std::string explain_parse_error(const CLI::App& command, const std::string& error) {
  auto unused = command.remaining();
  if (auto x = std::find_if(unused.begin(), unused.end(), is_option_word);
      x != unused.end() && !command.get_allow_extras())
    return explain_unknown_word(command, *x);
  for (const auto* option : visible_options(command)) {
    auto allowed = facts_of(*option).allowed;
    for (const auto& word : option->results())
      if (!allowed.empty() && std::find(allowed.begin(), allowed.end(), word) == allowed.end())
        return fmt::format(
            "{} (allowed: {})",
            with_guess((option->get_positional() ? "\"" : option->get_name() + ": \"") + word + "\" is unknown",
                       nearest_word(word, allowed)),
            joined(allowed));
  }
  constexpr std::string_view unconverted = "Could not convert: "; // CLI11 goes on with "--wait = 1m".
  if (auto is = error.find(" = "); error.starts_with(unconverted) && is != std::string::npos)
    return with_pointer_to_help(fmt::format("\"{}\" is not a value that {} takes", error.substr(is + 3),
                                            error.substr(unconverted.size(), is - unconverted.size())),
                                command);
  return with_pointer_to_help(error, command);
}

} // namespace crema::cli
