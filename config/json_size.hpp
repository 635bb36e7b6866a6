// A JSON tree takes up to 60 times the memory of its text, so untrusted text is measured before it is parsed.
#pragma once

#include <cstddef>
#include <string_view>

namespace crema {

/// False if the text nests deeper or has more values than allowed. Whether it is JSON at all is left to the parser.
inline bool json_fits(std::string_view text, size_t depth_max, size_t values_max) {
  size_t depth = 0, values = 1;
  auto in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    auto c = text[i];
    if (c == '"')
      in_string = !in_string;
    if (in_string) {
      i += c == '\\' ? 1 : 0;
      continue;
    }
    auto opens = c == '[' || c == '{';
    if ((opens && ++depth > depth_max) || ((opens || c == ',') && ++values > values_max))
      return false;
    depth -= (c == ']' || c == '}') && depth > 0 ? 1 : 0;
  }
  return true;
}

} // namespace crema
