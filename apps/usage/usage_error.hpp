// Says what is wrong with a command line, and suggests the nearest command, option or word for a typo.
#pragma once

#include "apps/client/parser_fwd.hpp"

#include <string>

namespace crema::cli {

/// @param word is no command or option of `command`.
std::string explain_unknown_word(const CLI::App& command, const std::string& word);

/// @param command has been parsed. @param error is the parser's message, used if no typo explains the failure.
std::string explain_parse_error(const CLI::App& command, const std::string& error);

} // namespace crema::cli
