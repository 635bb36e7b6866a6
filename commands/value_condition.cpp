#include "commands/value_condition.hpp"

#include "base/hex.hpp"
#include "base/text.hpp"

#include <xxhash.h>

namespace crema::commands {

namespace {

constexpr size_t digest_digits = 16;

} // namespace

std::optional<value_condition> value_condition::named(std::string_view word, std::string_view argument) {
  if (iequals(word, "ifeq"))
    return value_condition{"IFEQ", true, false, argument};
  if (iequals(word, "ifne"))
    return value_condition{"IFNE", false, false, argument};
  if (iequals(word, "ifdeq"))
    return value_condition{"IFDEQ", true, true, argument};
  if (iequals(word, "ifdne"))
    return value_condition{"IFDNE", false, true, argument};
  return std::nullopt;
}

result<bool> value_condition::holds_for(std::string_view value) const {
  if (uses_digest && operand.size() != digest_digits)
    return fail("ERR must be exactly 16 hexadecimal characters");
  return (uses_digest ? iequals(operand, value_digest(value)) : operand == value) == wants_equal;
}

std::string value_digest(std::string_view value) { return hex_of(XXH3_64bits(value.data(), value.size())); }

} // namespace crema::commands
