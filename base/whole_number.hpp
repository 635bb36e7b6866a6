// Reading whole numbers from text.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace crema::protocol {

/// @returns nothing unless the whole text is a number that fits into T.
template <class T>
std::optional<T> parse_whole(std::string_view text, int base = 10) {
  T x = 0;
  const auto* end = text.data() + text.size();
  auto [rest, error] = std::from_chars(text.data(), end, x, base);
  return rest == end && error == std::errc{} ? std::optional{x} : std::nullopt;
}

/// Only the one way in which Redis would write it: no '+', no spaces, no leading zeros.
inline std::optional<int64_t> to_integer(std::string_view text) {
  auto x = parse_whole<int64_t>(text);
  if (!x)
    return std::nullopt;
  auto digits = text.front() == '-' ? text.substr(1) : text;
  return digits.front() == '0' && text != "0" ? std::nullopt : x;
}

} // namespace crema::protocol
