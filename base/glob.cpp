#include "base/glob.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

// Matches one character against the set that starts after `[`. `i` is moved behind the set.
template <class Fold>
bool set_matches(std::string_view pattern, size_t& i, char x, Fold fold) {
  bool negated = i < pattern.size() && pattern[i] == '^';
  i += negated ? 1 : 0;
  bool matched = false;
  for (; i < pattern.size() && pattern[i] != ']'; ++i) {
    if (pattern[i] == '\\' && i + 1 < pattern.size())
      ++i;
    auto first = fold(pattern[i]);
    auto last = first;
    if (i + 2 < pattern.size() && pattern[i + 1] == '-' && pattern[i + 2] != ']') {
      i += 2;
      last = fold(pattern[i]);
    }
    matched = matched || (x >= std::min(first, last) && x <= std::max(first, last));
  }
  ++i;
  return matched != negated;
}

} // namespace

bool glob_matches(std::string_view pattern, std::string_view text, bool ignore_case) {
  auto fold = [ignore_case](char x) {
    return ignore_case && x >= 'A' && x <= 'Z' ? static_cast<char>(x - 'A' + 'a') : x;
  };
  // After a mismatch go back to the last star and let it take one character more: quadratic at worst.
  size_t p = 0, t = 0, star = std::string_view::npos, star_text = 0;
  while (t < text.size()) {
    auto next = p;
    bool matched = false;
    if (p < pattern.size() && pattern[p] == '*') {
      star = p++;
      star_text = t;
      continue;
    }
    if (p < pattern.size()) {
      auto c = pattern[next++];
      if (c == '[') {
        matched = set_matches(pattern, next, fold(text[t]), fold);
      } else {
        if (c == '\\' && next < pattern.size())
          matched = fold(pattern[next++]) == fold(text[t]);
        else
          matched = c == '?' || fold(c) == fold(text[t]);
      }
    }
    if (matched) {
      p = next;
      ++t;
    } else if (star != std::string_view::npos) {
      p = star + 1;
      t = ++star_text;
    } else {
      return false;
    }
  }
  while (p < pattern.size() && pattern[p] == '*')
    ++p;
  return p >= pattern.size();
}

} // namespace crema::protocol
