#include "gateway/http/target.hpp"

#include <algorithm>

namespace crema::gateway::http {

namespace {

int digit_of(char c) {
  if (c >= '0' && c <= '9')
    return c - '0';
  auto small = static_cast<char>(c | 0x20);
  return small >= 'a' && small <= 'f' ? small - 'a' + 10 : -1;
}

/// @param form a parameter, in which '+' stands for a space.
std::optional<std::string> decoded(std::string_view text, bool form) {
  std::string result;
  result.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      result += form && text[i] == '+' ? ' ' : text[i];
      continue;
    }
    auto high = i + 2 < text.size() ? digit_of(text[i + 1]) : -1;
    auto low = i + 2 < text.size() ? digit_of(text[i + 2]) : -1;
    if (high < 0 || low < 0)
      return std::nullopt;
    result += static_cast<char>(high << 4 | low);
    i += 2;
  }
  return result;
}

/// Calls `take` for each piece between separators. @returns false as soon as one is refused.
template <class Take>
bool split(std::string_view text, char separator, Take take) {
  for (;;) {
    auto end = text.find(separator);
    if (!take(text.substr(0, end)))
      return false;
    if (end == std::string_view::npos)
      return true;
    text.remove_prefix(end + 1);
  }
}

} // namespace

const std::string* target::parameter(std::string_view name) const {
  auto found = std::find_if(parameters.begin(), parameters.end(), [name](const auto& p) { return p.first == name; });
  return found != parameters.end() ? &found->second : nullptr;
}

std::optional<target> parse_target(std::string_view text) {
  target result;
  for (std::string_view scheme : {"http://", "https://"})
    if (text.starts_with(scheme)) {
      text.remove_prefix(scheme.size());
      auto end = std::min(text.find_first_of("/?"), text.size());
      result.authority = text.substr(0, end);
      text.remove_prefix(end);
      if (result.authority.empty())
        return std::nullopt;
      if (text.empty())
        text = "/";
    }
  if (text.empty() || text.front() != '/')
    return std::nullopt;
  auto query = text.find('?');
  result.path = text.substr(0, query);
  auto add_part = [&result](std::string_view part) {
    auto plain = decoded(part, false);
    if (plain)
      result.parts.push_back(std::move(*plain));
    return plain.has_value();
  };
  if (!split(std::string_view(result.path).substr(1), '/', add_part))
    return std::nullopt;
  auto add_parameter = [&result](std::string_view pair) {
    if (pair.empty())
      return true;
    auto equals = pair.find('=');
    auto name = decoded(pair.substr(0, equals), true);
    auto value = decoded(equals == std::string_view::npos ? "" : pair.substr(equals + 1), true);
    if (!name || !value)
      return false;
    result.parameters.emplace_back(std::move(*name), std::move(*value));
    return true;
  };
  if (query != std::string_view::npos && !split(text.substr(query + 1), '&', add_parameter))
    return std::nullopt;
  return result;
}

} // namespace crema::gateway::http
