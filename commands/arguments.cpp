#include "commands/arguments.hpp"

#include "base/whole_number.hpp"
#include "commands/reply.hpp"

#include <charconv>
#include <utility>

namespace crema::commands {

unexpected syntax_error() { return fail("ERR syntax error"); }

unexpected wrong_arity(std::string_view command) {
  return fail("ERR wrong number of arguments for '" + to_lower(command) + "' command");
}

unexpected invalid_expiry(std::string_view command) {
  return fail("ERR invalid expire time in '" + to_lower(command) + "' command");
}

unexpected too_large_a_reply() {
  return fail("TOOBIG a reply of more than " + std::to_string(exchange_bytes_max) + " bytes; nothing was changed");
}

result<int64_t> parse_integer(std::string_view text) {
  if (auto number = protocol::to_integer(text))
    return *number;
  return fail("ERR value is not an integer or out of range");
}

result<int64_t> parse_in_range(std::string_view text, int64_t least, int64_t most, std::string_view error) {
  auto number = parse_integer(text);
  if (number && *number >= least && *number <= most)
    return number;
  if (!error.empty())
    return fail("ERR " + std::string{error});
  CREMA_CHECK(number);
  return fail("ERR value is out of range, value must between " + std::to_string(least) + " and " +
              std::to_string(most));
}

result<int64_t> parse_positive(std::string_view text) {
  return parse_in_range(text, 0, INT64_MAX, "value is out of range, must be positive");
}

result<uint64_t> parse_cursor(std::string_view text) {
  uint64_t cursor = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), cursor);
  if (error != std::errc{} || end != text.data() + text.size())
    return fail("ERR invalid cursor");
  return cursor;
}

unexpected unknown_subcommand(std::string_view command, std::string_view subcommand) {
  return fail("ERR unknown subcommand '" + std::string{subcommand.substr(0, 128)} + "'. Try " + to_upper(command) +
              " HELP.");
}

bool expiry_option::take_from(argument_reader& in, std::string_view word) {
  constexpr std::pair<std::string_view, kind> options[] = {
      {"ex", kind::ex}, {"px", kind::px}, {"exat", kind::exat}, {"pxat", kind::pxat}};
  for (auto [name, what] : options)
    if ((!given() || what_ == what) && in.take_with_value(name)) {
      *this = {what, in.next()};
      return true;
    }
  if (word.empty() || (given() && !is_word()) || !in.take(word))
    return false;
  what_ = kind::word;
  return true;
}

result<lifetime> expiry_option::to_lifetime(std::string_view command, uint64_t now_ms) const {
  if (!given() || is_word())
    return lifetime{};
  CREMA_TRY(auto number, parse_integer(number_));
  auto unit_ms = what_ == kind::ex || what_ == kind::exat ? 1000 : 1;
  auto is_relative = what_ == kind::ex || what_ == kind::px;
  if (number <= 0 || number > (INT64_MAX - static_cast<int64_t>(is_relative ? now_ms : 0)) / unit_ms)
    return invalid_expiry(command);
  auto ms = static_cast<uint64_t>(number * unit_ms);
  return is_relative ? lifetime{ms, 0} : lifetime{0, ms};
}

} // namespace crema::commands
