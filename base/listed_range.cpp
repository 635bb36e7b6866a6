#include "base/listed_range.hpp"

namespace crema {

std::string behind_prefix(std::string_view prefix) { return std::string{prefix}.append(16, '\xFF'); }

std::string just_before(std::string_view key) {
  if (key.empty())
    return {};
  std::string head{key.substr(0, key.size() - 1)};
  return key.back() == '\0' ? head : behind_prefix(head + static_cast<char>(key.back() - 1));
}

std::string end_of_prefix(std::string_view prefix) {
  std::string end{prefix.substr(0, prefix.find_last_not_of('\xFF') + 1)};
  if (!end.empty())
    end.back() = static_cast<char>(end.back() + 1);
  return end;
}

pattern_prefix prefix_of_pattern(std::string_view pattern, size_t bytes_max) {
  std::string prefix;
  size_t at = 0;
  for (; at < pattern.size() && prefix.size() < bytes_max; ++at) {
    if (pattern[at] == '*' || pattern[at] == '?' || pattern[at] == '[')
      break;
    at += pattern[at] == '\\' && at + 1 < pattern.size() ? 1 : 0;
    prefix += pattern[at];
  }
  return {std::move(prefix), at == pattern.size()};
}

listed_range range_of_pattern(std::string_view pattern) {
  constexpr size_t prefix_bytes_max = 1024; // The range is sent to every partition.
  auto [prefix, is_whole] = prefix_of_pattern(pattern, prefix_bytes_max);
  return {just_before(prefix), is_whole ? prefix : end_of_prefix(prefix)};
}

} // namespace crema
