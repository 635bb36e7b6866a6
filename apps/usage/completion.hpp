// `crema __complete WORD... CURRENT`: what a shell may offer for the word that is being typed. The caller is
// cmake/package/completion.bash.
#pragma once

#include "apps/client/parser_fwd.hpp"

#include <string>
#include <vector>

namespace crema::cli {

/// @param words the line without the program. The last one is being typed, and may be empty.
/// @returns one candidate per line, or the single line "<files>" if the word is a path.
std::string completions_of(const CLI::App& app, std::vector<std::string> words);

} // namespace crema::cli
