// The options IFEQ, IFNE, IFDEQ and IFDNE of SET and DELEX, which compare a string or its digest with an argument.
#pragma once

#include "base/result.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::commands {

struct value_condition {
  std::string_view name; ///< In capitals.
  bool wants_equal = true, uses_digest = false;
  std::string_view operand{};

  /// Nothing if the word is none of the four options.
  static std::optional<value_condition> named(std::string_view word, std::string_view argument = {});
  /// Fails if the operand should be a digest and has another length.
  result<bool> holds_for(std::string_view value) const;
};

/// The reply to DIGEST: XXH3 in 16 hexadecimal digits.
std::string value_digest(std::string_view value);

} // namespace crema::commands
