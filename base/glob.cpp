// The stars cut a pattern into parts, each of which matches a fixed number of characters. The first part must match at
// the start of the text and the last one at its end. Each other part takes the first place at which it matches.
#include "base/glob.hpp"

#include <algorithm>
#include <cstring>
#include <optional>

namespace crema::protocol {

namespace {

class glob_matcher {
public:
  glob_matcher(std::string_view pattern, work_meter& meter, bool ignore_case)
      : pattern_(pattern), meter_(meter), ignore_case_(ignore_case) {}

  bool matches(std::string_view text) {
    size_t at = 0;
    for (; !ends_part(at); text.remove_prefix(1))
      if (text.empty() || !take_item(at, text.front()))
        return false;
    while (at < pattern_.size()) {
      auto x = part_at(at + 1, text.size());
      if (x.length > text.size())
        return false;
      if (x.end == pattern_.size())
        return is_at_start(x, text.substr(text.size() - x.length));
      auto found = find(x, text);
      if (!found)
        return false;
      text.remove_prefix(*found + x.length);
      at = x.end;
    }
    return text.empty();
  }

  bool has_open_end() {
    auto x = part_at(0, SIZE_MAX);
    while (x.end < pattern_.size())
      x = part_at(x.end + 1, SIZE_MAX);
    return x.begin > 0 && x.length == 0;
  }

private:
  static constexpr uint64_t character_units = 4;

  struct part {
    size_t begin = 0, end = 0; ///< Offsets in the pattern.
    size_t length = 0;         ///< The number of characters that the part matches.
    bool is_literal = true;
  };

  bool ends_part(size_t at) const { return at == pattern_.size() || pattern_[at] == '*'; }
  char fold(char x) const { return ignore_case_ && x >= 'A' && x <= 'Z' ? static_cast<char>(x - 'A' + 'a') : x; }

  /// Stops reading once the part is longer than `length_max`.
  part part_at(size_t begin, size_t length_max) {
    meter_.charge(2 * character_units);
    part x{begin, begin, 0, !ignore_case_};
    for (; !ends_part(x.end) && x.length <= length_max; ++x.length) {
      auto c = pattern_[x.end];
      x.is_literal = x.is_literal && c != '?' && c != '[' && c != '\\';
      take_item(x.end, c);
    }
    return x;
  }

  /// @pre x.length <= text.size()
  bool is_at_start(const part& x, std::string_view text) {
    for (size_t at = x.begin, i = 0; at < x.end; ++i)
      if (!take_item(at, text[i]))
        return false;
    return true;
  }

  std::optional<size_t> find(const part& x, std::string_view text) {
    if (x.is_literal && x.length > 0)
      return find_literal(pattern_.substr(x.begin, x.length), text);
    for (size_t at = 0; at + x.length <= text.size(); ++at)
      if (is_at_start(x, text.substr(at)))
        return at;
    return std::nullopt;
  }

  /// Searches in overlapping windows, so that each call of memmem is short.
  std::optional<size_t> find_literal(std::string_view word, std::string_view text) {
    auto stride = std::max(word.size(), size_t{16} << 10);
    for (size_t at = 0; at + word.size() <= text.size(); at += stride) {
      auto window = text.substr(at, stride + word.size() - 1);
      const auto* found = static_cast<const char*>(memmem(window.data(), window.size(), word.data(), word.size()));
      meter_.charge(40 + word.size() + (found != nullptr ? static_cast<size_t>(found - window.data()) : window.size()));
      if (found != nullptr)
        return static_cast<size_t>(found - text.data());
    }
    return std::nullopt;
  }

  /// Matches one character, and moves `at` behind the item of the pattern.
  bool take_item(size_t& at, char x) {
    meter_.charge(character_units);
    auto c = pattern_[at++];
    if (c == '[')
      return take_set(at, fold(x));
    if (c == '\\' && at < pattern_.size())
      return fold(pattern_[at++]) == fold(x);
    return c == '?' || fold(c) == fold(x);
  }

  /// The same for a set whose `[` has been read.
  bool take_set(size_t& at, char x) {
    auto negated = at < pattern_.size() && pattern_[at] == '^';
    auto matched = false;
    for (at += negated ? 1 : 0; at < pattern_.size() && pattern_[at] != ']'; ++at) {
      meter_.charge(character_units);
      if (pattern_[at] == '\\' && at + 1 < pattern_.size())
        ++at;
      auto first = fold(pattern_[at]), last = first;
      if (at + 2 < pattern_.size() && pattern_[at + 1] == '-' && pattern_[at + 2] != ']') {
        at += 2;
        last = fold(pattern_[at]);
      }
      matched = matched || (x >= std::min(first, last) && x <= std::max(first, last));
    }
    at = std::min(at + 1, pattern_.size());
    return matched != negated;
  }

  std::string_view pattern_;
  work_meter& meter_;
  bool ignore_case_;
};

} // namespace

bool glob_matches(std::string_view pattern, std::string_view text, work_meter& meter, bool ignore_case) {
  meter.charge(10);
  return glob_matcher{pattern, meter, ignore_case}.matches(text);
}

bool glob_has_open_end(std::string_view pattern, work_meter& meter) {
  return glob_matcher{pattern, meter, false}.has_open_end();
}

} // namespace crema::protocol
