// Whole numbers in values and arguments of commands, read as Redis does.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace crema::protocol {

/// Only the one way in which Redis would write it: no '+', no spaces, no leading zeros.
inline std::optional<int64_t> to_integer(std::string_view text) {
  int64_t x = 0;
  const auto* end = text.data() + text.size();
  auto [rest, error] = std::from_chars(text.data(), end, x);
  if (text.empty() || rest != end || error != std::errc{})
    return std::nullopt;
  auto digits = text.front() == '-' ? text.substr(1) : text;
  return digits.front() == '0' && text != "0" ? std::nullopt : std::optional{x};
}

} // namespace crema::protocol
