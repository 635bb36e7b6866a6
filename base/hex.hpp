// Lower-case hexadecimal digits, for the libraries that do not use fmt.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace crema {

constexpr std::array<char, 2> hex_digits(uint8_t byte) {
  constexpr std::string_view digits = "0123456789abcdef";
  return {digits[byte / digits.size()], digits[byte % digits.size()]};
}

inline std::string hex_of(std::string_view bytes) {
  std::string text;
  for (auto byte : bytes)
    text.append_range(hex_digits(static_cast<uint8_t>(byte)));
  return text;
}

/// Always 16 digits.
inline std::string hex_of(uint64_t number) {
  constexpr size_t byte_bits = 8;
  std::string text;
  for (auto left = sizeof number; left > 0; --left)
    text.append_range(hex_digits(static_cast<uint8_t>(number >> (byte_bits * (left - 1)))));
  return text;
}

} // namespace crema
