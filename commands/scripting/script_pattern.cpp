#include "commands/scripting/script_pattern.hpp"

#include "commands/scripting/script_libraries.hpp"
#include "commands/scripting/script_watch.hpp"

#include <algorithm>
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

constexpr uint64_t steps_between_checks = 20'000;

} // namespace

pattern_search::pattern_search(lua_State* lua, std::string_view text)
    : lua_(lua), text_(text), next_check_(steps_between_checks) {}

void pattern_search::spend(size_t steps) {
  if ((steps_ += steps) < next_check_)
    return;
  next_check_ = steps_ + steps_between_checks;
  if (auto& script = script_watch::of(lua_); steps_ > script.steps_max())
    script.stop(script_watch::cause::instructions);
  check_time(lua_);
}

void pattern_search::expect(bool is_well_formed, const char* error) const {
  if (!is_well_formed)
    luaL_error(lua_, "%s", error);
}

size_t pattern_search::match_at(size_t at, std::string_view pattern) {
  captures_ = 0;
  return match(at, pattern);
}

void pattern_search::push_capture(size_t index, std::string_view whole) {
  expect(index < captures_ || index == 0, "invalid capture index");
  if (captures_ == 0)
    return lua_pushlstring(lua_, whole.data(), whole.size());
  auto [begin, end] = captured_[index];
  expect(end != none, "unfinished capture");
  if (begin == none)
    return lua_pushinteger(lua_, static_cast<lua_Integer>(end + 1));
  lua_pushlstring(lua_, text_.data() + begin, end - begin);
}

std::string_view pattern_search::first_item(std::string_view pattern) const {
  size_t size = pattern[0] == '%' ? 2 : 1;
  if (pattern[0] == '[') {
    auto first = size = pattern.substr(1, 1) == "^" ? 2 : 1;
    while (size < pattern.size() && (size == first || pattern[size] != ']'))
      size += pattern[size] == '%' ? 2 : 1;
    ++size;
  }
  expect(size <= pattern.size(),
         pattern[0] == '%' ? "malformed pattern (ends with '%')" : "malformed pattern (missing ']')");
  return pattern.substr(0, size);
}
bool pattern_search::fits(size_t at, std::string_view item) {
  spend(item.size());
  return at < text_.size() && stands_for(item, text_[at]);
}
size_t pattern_search::behind(size_t at, std::string_view word) {
  auto rest = text_.substr(at);
  auto same =
      static_cast<size_t>(std::mismatch(word.begin(), word.end(), rest.begin(), rest.end()).first - word.begin());
  spend(1 + same);
  return same == word.size() ? at + same : none;
}

/// @returns where the match ends that begins there.
size_t pattern_search::match(size_t at, std::string_view pattern) {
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
size_t pattern_search::repeated(size_t at, std::string_view item, char how, std::string_view rest) {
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
size_t pattern_search::open(size_t at, std::string_view rest) {
  expect(captures_ < captured_.size(), "too many captures");
  captured_[captures_++] = {rest.starts_with(")") ? none : at, none};
  auto end = match(at, rest);
  captures_ -= end == none ? 1 : 0;
  return end;
}
size_t pattern_search::close(size_t at, std::string_view rest) {
  auto count = captures_;
  while (count > 0 && captured_[count - 1].end != none)
    --count;
  expect(count > 0, "invalid pattern capture");
  captured_[count - 1].end = at;
  auto end = match(at, rest);
  if (end == none)
    captured_[count - 1].end = none;
  return end;
}
size_t pattern_search::as_captured(size_t at, char digit) {
  auto which = static_cast<size_t>(digit - '1');
  expect(which < captures_ && captured_[which].end != none, "invalid capture index");
  auto [begin, end] = captured_[which];
  return begin == none ? none : behind(at, text_.substr(begin, end - begin));
}
size_t pattern_search::balanced(size_t at, std::string_view& pattern) {
  expect(pattern.size() >= 2, "unbalanced pattern");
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
size_t pattern_search::frontier(size_t at, std::string_view& pattern) {
  expect(pattern.starts_with("["), "missing '[' after '%f' in pattern");
  auto set = first_item(pattern);
  pattern.remove_prefix(set.size());
  spend(set.size());
  return !stands_for(set, at > 0 ? text_[at - 1] : 0) && stands_for(set, at < text_.size() ? text_[at] : 0) ? at : none;
}

} // namespace crema
