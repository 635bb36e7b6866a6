// The syntax of redis.conf: one directive per line, with the quotes of redis-cli, and `include`.
#pragma once

#include "base/result.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::cli::serving {

struct directive {
  std::string name; ///< In lower case.
  std::vector<std::string> values;
  std::string origin; ///< For messages: "redis.conf:12: port", or "--port".

  unexpected wrong(const std::string& why) const { return fail(origin + ": " + why); }
};

/// Splits a line into words, and removes their quotes.
result<std::vector<std::string>> words_in_line(std::string_view line);
/// The reverse: a line that holds exactly these words.
std::string line_with_words(const std::vector<std::string>& words);

/// The directives of a file, followed by the flags. Each `include` is replaced by the directives of its files.
/// @param file empty: none. "-": standard input. @param flags lines, as regroup_serve_arguments() makes them.
result<std::vector<directive>> read_directives(const std::string& file, const std::vector<std::string>& flags);

} // namespace crema::cli::serving
