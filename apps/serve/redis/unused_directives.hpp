// The directives of Redis and Valkey that crema does not apply, with the reasons.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace crema::cli::serving {

struct unused_directives {
  enum class treatment : uint8_t { logged, refused };

  treatment how;
  /// Separated by spaces. "*" stands for any text. "name=value" also gives a value that is true of crema, and therefore
  /// passes in silence; "_" stands for a space in it.
  std::string_view names;
  std::string_view reason;
};

const std::vector<unused_directives>& all_unused_directives();

} // namespace crema::cli::serving
