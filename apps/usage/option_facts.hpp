// What an option accepts, read from the parser's definition. The help, the suggestions and the completion share it.
#pragma once

#include "apps/client/parser_fwd.hpp"

#include <string>
#include <vector>

namespace crema::cli {

struct option_facts {
  std::string value;                ///< "FILE", "NUMBER", "yes|no". Empty for a flag.
  std::vector<std::string> allowed; ///< The parser refuses all other words. Empty if it has no such list.
  std::string min, max;             ///< The range of a number. Empty if there is none.
  bool is_path = false;
};

option_facts facts_of(const CLI::Option& option);

/// Makes the parser refuse an empty value, as from a shell variable that is not set. This is for options that narrow
/// what a command overwrites.
CLI::Option* refusing_empty(CLI::Option* option);

/// The options and positional arguments that are not hidden.
std::vector<const CLI::Option*> visible_options(const CLI::App& command);
/// The visible options of a command, followed by those of all commands below it.
std::vector<const CLI::Option*> options_below(const CLI::App& command);
/// The commands directly below this one.
std::vector<const CLI::App*> commands_of(const CLI::App& command);
/// "crema ctl status"
std::string full_name(const CLI::App& command);

} // namespace crema::cli
