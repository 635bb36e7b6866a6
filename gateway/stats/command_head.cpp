#include "gateway/stats/command_head.hpp"

#include <charconv>
#include <optional>

namespace crema::gateway::resp {

namespace {

/// "$12\r\n" at the front of `rest`, which is then without it.
std::optional<size_t> take_number(std::string_view& rest) {
  auto end = rest.find("\r\n");
  size_t number = 0;
  if (end == std::string_view::npos || std::from_chars(rest.data() + 1, rest.data() + end, number).ec != std::errc{})
    return std::nullopt;
  rest.remove_prefix(end + 2);
  return number;
}

std::string left_out(size_t count, const char* what) { return "... (" + std::to_string(count) + " more " + what + ")"; }

} // namespace

std::vector<std::string> command_head::arguments() const {
  std::string_view rest(bytes_.data(), size_);
  if (rest.empty() || rest.front() != '*') // An inline command.
    return {std::string(rest.substr(0, rest.find_first_of("\r\n")))};
  auto count = take_number(rest).value_or(0);
  std::vector<std::string> result;
  while (result.size() < count) {
    auto length = take_number(rest);
    if (!length) {
      result.push_back(left_out(count - result.size(), "arguments"));
      break;
    }
    auto& argument = result.emplace_back(rest.substr(0, *length));
    if (argument.size() < *length)
      argument += left_out(*length - argument.size(), "bytes");
    rest.remove_prefix(std::min(rest.size(), *length + 2));
  }
  return result;
}

} // namespace crema::gateway::resp
