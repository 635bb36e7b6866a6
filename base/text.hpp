// ASCII case, splitting and joining.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace crema {

constexpr char to_lower(char x) { return x >= 'A' && x <= 'Z' ? static_cast<char>(x - 'A' + 'a') : x; }
constexpr char to_upper(char x) { return x >= 'a' && x <= 'z' ? static_cast<char>(x - 'a' + 'A') : x; }

inline std::string to_lower(std::string_view text) {
  std::string lower{text};
  for (auto& x : lower)
    x = to_lower(x);
  return lower;
}

inline std::string to_upper(std::string_view text) {
  std::string upper{text};
  for (auto& x : upper)
    x = to_upper(x);
  return upper;
}

/// Compares without regard to case. @param lower is in lower case.
inline bool iequals(std::string_view text, std::string_view lower) {
  return std::equal(text.begin(), text.end(), lower.begin(), lower.end(),
                    [](char x, char y) { return to_lower(x) == y; });
}

/// An empty text has no parts, and a separator at the end starts none.
inline std::vector<std::string_view> split(std::string_view text, char separator = ' ') {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    parts.push_back(text.substr(0, text.find(separator)));
    text.remove_prefix(std::min(parts.back().size() + 1, text.size()));
  }
  return parts;
}

/// A line ends with LF, CR LF or CR.
inline std::vector<std::string_view> split_lines(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    text.remove_prefix(lines.emplace_back(text.substr(0, text.find_first_of("\r\n"))).size());
    text.remove_prefix(text.substr(0, 2) == "\r\n" ? 2 : std::min<size_t>(text.size(), 1));
  }
  return lines;
}

/// The texts that `text_of` gives for the items, with the separator between them.
template <class Items, class TextOf>
std::string joined(const Items& items, std::string_view separator, TextOf text_of) {
  std::string text;
  for (const auto& item : items)
    text.append(text.empty() ? "" : separator).append(std::invoke(text_of, item));
  return text;
}

inline std::string joined(const std::vector<std::string>& words, std::string_view separator = ", ") {
  return joined(words, separator, [](const std::string& word) { return word; });
}

/// "127.0.0.1:6401", "[::1]:6401"
inline std::string address_text(const std::string& host, unsigned port) {
  return (!host.contains(':') ? host : "[" + host + "]") + ":" + std::to_string(port);
}

} // namespace crema
