// Finds the command that a line names, and rewrites the line into the form that the parser takes:
//
//   status                    ->  ctl status
//   help ctl plan             ->  ctl plan --help
//   ctl --address X status    ->  ctl status --address X
#pragma once

#include "apps/client/parser_fwd.hpp"

#include <optional>
#include <string>
#include <vector>

namespace crema::cli {

struct command_line {
  const CLI::App* command = nullptr;  ///< The deepest command that the line names.
  std::vector<std::string> head;      ///< The words that lead to the command.
  std::vector<std::string> arguments; ///< The words for the command itself.
  std::optional<std::string> unknown; ///< A word before the command that is neither a command nor an option.
};

/// Adds `help`, `status` and `set`, so that they are listed, suggested and completed. They never reach the parser.
void add_shorthands(CLI::App& app);

/// @param words the command line without the program.
command_line read_command_line(const CLI::App& app, std::vector<std::string> words);

/// True for "--all" and "-r", and false for "-", "--" and "-5".
bool is_option_word(const std::string& word);
/// True if the word is an option of this command, or of those below it, whose value is the next word.
bool takes_next_word(const CLI::App& command, const std::string& word);

} // namespace crema::cli
