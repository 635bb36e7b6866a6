#include "commands/scripting/script_pattern.hpp"

#include <algorithm>
#include <array>
#include <cctype>

namespace crema {

namespace {

/// Does %name stand for the character?
bool is_of_class(unsigned char c, unsigned char name) {
  constexpr std::string_view names = "acdlpsuwxz";
  constexpr std::array<int (*)(int), names.size()> tests{
      isalpha, iscntrl, isdigit, islower,  ispunct,
      isspace, isupper, isalnum, isxdigit, [](int x) { return x == 0 ? 1 : 0; }};
  auto which = names.find(static_cast<char>(tolower(name)));
  return which == std::string_view::npos ? c == name : (tests[which](c) != 0) == (islower(name) != 0);
}

/// @param item a character, a dot, %x or [a set].
bool stands_for(std::string_view item, unsigned char c) {
  auto at = [item](size_t i) { return static_cast<unsigned char>(item[i]); };
  if (item[0] != '[')
    return item[0] == '%' ? is_of_class(c, at(1)) : item[0] == '.' || at(0) == c;
  auto negated = item[1] == '^', found = false;
  for (size_t i = negated ? 2 : 1; i + 1 < item.size() && !found; ++i) {
    if (item[i] == '%') {
      found = is_of_class(c, at(++i));
    } else if (item[i + 1] == '-' && i + 3 < item.size()) {
      found = at(i) <= c && c <= at(i + 2);
      i += 2;
    } else {
      found = at(i) == c;
    }
  }
  return found != negated;
}

class counted_search {
public:
  counted_search(const pattern_search& x, uint64_t steps) : search_(x), text_(x.text), steps_(steps) {}

  std::optional<uint64_t> run() {
    uint64_t found = 0;
    try {
      for (auto at = search_.from;
           at <= (search_.anchored ? search_.from : text_.size()) && found < search_.matches_max;) {
        auto end = search_.plain ? behind(at, search_.pattern) : match(at, search_.pattern);
        captures_ = 0;
        found += end != none ? 1 : 0;
        at = end != none && end > at ? end : at + 1;
      }
    } catch (const ended& x) {
      return x.in_time ? std::optional{found} : std::nullopt; // Lua says what is wrong with the pattern.
    }
    return found;
  }

private:
  static constexpr size_t none = std::string_view::npos;
  struct ended {
    bool in_time;
  };
  struct capture {
    size_t begin, end; // None: of a position; it is open.
  };

  void spend(size_t steps) {
    if (steps > steps_)
      throw ended{false};
    steps_ -= steps;
  }
  static void expect(bool well_formed) {
    if (!well_formed)
      throw ended{true};
  }
  static std::string_view first_item(std::string_view pattern) {
    size_t size = pattern[0] == '%' ? 2 : 1;
    if (pattern[0] == '[') {
      auto first = size = pattern.substr(1, 1) == "^" ? 2 : 1;
      while (size < pattern.size() && (size == first || pattern[size] != ']'))
        size += pattern[size] == '%' ? 2 : 1;
      ++size;
    }
    expect(size <= pattern.size());
    return pattern.substr(0, size);
  }
  bool fits(size_t at, std::string_view item) {
    spend(item.size());
    return at < text_.size() && stands_for(item, text_[at]);
  }
  size_t behind(size_t at, std::string_view word) {
    auto rest = text_.substr(at);
    auto same =
        static_cast<size_t>(std::mismatch(word.begin(), word.end(), rest.begin(), rest.end()).first - word.begin());
    spend(1 + same);
    return same == word.size() ? at + same : none;
  }

  /// @returns where the match ends that begins there.
  size_t match(size_t at, std::string_view pattern) {
    for (spend(1); at != none && !pattern.empty();) {
      if (pattern == "$")
        return at == text_.size() ? at : none;
      if (pattern[0] == '(' || pattern[0] == ')')
        return pattern[0] == '(' ? open(at, pattern.substr(1)) : close(at, pattern.substr(1));
      auto item = first_item(pattern);
      pattern.remove_prefix(item.size());
      if (item[0] == '%' && std::string_view{"bf0123456789"}.find(item[1]) != none)
        at = item[1] == 'b' ? balanced(at, pattern) : item[1] == 'f' ? frontier(at, pattern) : as_captured(at, item[1]);
      else if (pattern.substr(0, 1).find_first_of("?*+-") == 0)
        return repeated(at, item, pattern[0], pattern.substr(1));
      else
        at = fits(at, item) ? at + 1 : none;
    }
    return at;
  }
  size_t repeated(size_t at, std::string_view item, char how, std::string_view rest) {
    auto end = none;
    if (how == '-') {
      for (end = match(at, rest); end == none && fits(at, item);)
        end = match(++at, rest);
      return end;
    }
    size_t count = 0;
    while ((how != '?' || count == 0) && fits(at + count, item))
      ++count;
    for (; end == none && count > 0; --count)
      end = match(at + count, rest);
    return end != none || how == '+' ? end : match(at, rest);
  }
  size_t open(size_t at, std::string_view rest) {
    expect(captures_ < captured_.size());
    captured_[captures_++] = {rest.substr(0, 1) == ")" ? none : at, none};
    auto end = match(at, rest);
    captures_ -= end == none ? 1 : 0;
    return end;
  }
  size_t close(size_t at, std::string_view rest) {
    auto count = captures_;
    while (count > 0 && captured_[count - 1].end != none)
      --count;
    expect(count > 0);
    captured_[count - 1].end = at;
    auto end = match(at, rest);
    captured_[count - 1].end = none;
    return end;
  }
  size_t as_captured(size_t at, char digit) {
    auto which = static_cast<size_t>(digit - '1');
    expect(which < captures_ && captured_[which].end != none);
    auto [begin, end] = captured_[which];
    return begin == none ? none : behind(at, text_.substr(begin, end - begin));
  }
  size_t balanced(size_t at, std::string_view& pattern) {
    expect(pattern.size() >= 2);
    auto pair = pattern.substr(0, 2);
    pattern.remove_prefix(2);
    at = behind(at, pair.substr(0, 1));
    for (int depth = 1; at < text_.size(); spend(1)) {
      auto c = text_[at++];
      depth += c == pair[1] ? -1 : c == pair[0] ? 1 : 0;
      if (depth == 0)
        return at;
    }
    return none;
  }
  size_t frontier(size_t at, std::string_view& pattern) {
    expect(pattern.substr(0, 1) == "[");
    auto set = first_item(pattern);
    pattern.remove_prefix(set.size());
    spend(set.size());
    return !stands_for(set, at > 0 ? text_[at - 1] : 0) && stands_for(set, at < text_.size() ? text_[at] : 0) ? at
                                                                                                              : none;
  }

  const pattern_search& search_;
  std::string_view text_;
  uint64_t steps_;
  std::array<capture, 32> captured_{}; // As many as Lua has.
  size_t captures_ = 0;
};

} // namespace

std::optional<uint64_t> count_matches(const pattern_search& search, uint64_t steps) {
  return counted_search{search, steps}.run();
}

} // namespace crema
