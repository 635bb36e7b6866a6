#pragma once

#include "base/hex.hpp"

#include <string>
#include <string_view>

namespace crema {

/// A client's bytes for one line of the log: shortened, with control characters escaped.
inline std::string printable(std::string_view bytes) {
  constexpr size_t bytes_max = 1024;
  std::string text;
  for (unsigned char c : bytes.substr(0, bytes_max))
    if (c < ' ' || c == 0x7F)
      text.append("\\x").append_range(hex_digits(c));
    else
      text += static_cast<char>(c);
  return bytes.size() > bytes_max ? text + "..." : text;
}

} // namespace crema
