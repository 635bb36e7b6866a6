#pragma once

#include <string>
#include <string_view>

namespace crema {

/// A client's bytes for one line of the log: shortened, with control characters escaped.
inline std::string printable(std::string_view bytes) {
  constexpr size_t bytes_max = 1024;
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (unsigned char c : bytes.substr(0, bytes_max))
    if (c < ' ' || c == 0x7F)
      text += {'\\', 'x', digits[c / 16], digits[c % 16]};
    else
      text += static_cast<char>(c);
  return bytes.size() > bytes_max ? text + "..." : text;
}

} // namespace crema
