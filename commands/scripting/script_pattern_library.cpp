// string.find, match, gmatch and gsub of Lua 5.1, on a matcher that can be interrupted.
#include "base/containers.hpp"
#include "commands/scripting/script_libraries.hpp"
#include "commands/scripting/script_pattern.hpp"

#include <algorithm>
#include <cctype>

namespace crema {

namespace {

constexpr size_t no_match = pattern_search::none;

std::string_view up_to_zero(std::string_view text) { return text.substr(0, text.find('\0')); }

/// A pattern ends at a zero byte. The matcher calls itself once for each of the characters that are counted here.
std::string_view checked_pattern(lua_State* lua, int index) {
  constexpr std::ptrdiff_t calls_max = 10'000;
  auto pattern = up_to_zero(checked_text(lua, index));
  auto is_call = [](char c) { return c == '?' || c == '*' || c == '+' || c == '-' || c == '(' || c == ')'; };
  if (count_if(pattern, is_call) > calls_max)
    luaL_error(lua, "pattern too complex");
  return pattern;
}

bool take_anchor(std::string_view& pattern) {
  auto is_anchored = pattern.starts_with("^");
  pattern.remove_prefix(is_anchored ? 1 : 0);
  return is_anchored;
}

/// @param least 1: a pattern without captures yields the whole match. @returns the number of values.
int push_captures(lua_State* lua, pattern_search& search, std::string_view whole, size_t least = 1) {
  auto count = std::max(search.captures(), least);
  luaL_checkstack(lua, static_cast<int>(count), "too many captures");
  for (size_t i = 0; i < count; ++i)
    search.push_capture(i, whole);
  return static_cast<int>(count);
}

/// string.find returns the positions of the match before its captures, and string.match does not.
template <bool WithPositions>
int find_first(lua_State* lua) {
  auto text = checked_text(lua, 1), pattern = checked_text(lua, 2);
  auto size = static_cast<lua_Integer>(text.size()), first = luaL_optinteger(lua, 3, 1);
  auto at = static_cast<size_t>(std::clamp<lua_Integer>(first < 0 ? first + size : first - 1, 0, size));
  auto is_plain =
      WithPositions && (lua_toboolean(lua, 4) != 0 || up_to_zero(pattern).find_first_of("^$*+?.([%-") == no_match);
  if (!is_plain)
    pattern = checked_pattern(lua, 2);
  pattern_search search{lua, text};
  search.spend(pattern.size());
  for (auto last = !is_plain && take_anchor(pattern) ? at : text.size(); at <= last; ++at) {
    auto end = is_plain ? search.behind(at, pattern) : search.match_at(at, pattern);
    if (end == no_match)
      continue;
    if (!WithPositions)
      return push_captures(lua, search, text.substr(at, end - at));
    lua_pushinteger(lua, static_cast<lua_Integer>(at + 1));
    lua_pushinteger(lua, static_cast<lua_Integer>(end));
    return 2 + push_captures(lua, search, {}, 0);
  }
  lua_pushnil(lua);
  return 1;
}

/// The iterator of string.gmatch. Upvalues: the text, the pattern, and the offset at which the search goes on.
int next_match(lua_State* lua) {
  auto text = checked_text(lua, lua_upvalueindex(1)), pattern = up_to_zero(checked_text(lua, lua_upvalueindex(2)));
  pattern_search search{lua, text};
  for (auto at = static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3))); at <= text.size(); ++at)
    if (auto end = search.match_at(at, pattern); end != no_match) {
      lua_pushinteger(lua, static_cast<lua_Integer>(std::max(end, at + 1)));
      lua_replace(lua, lua_upvalueindex(3));
      return push_captures(lua, search, text.substr(at, end - at));
    }
  return 0;
}

int iterate_matches(lua_State* lua) {
  checked_text(lua, 1);
  checked_pattern(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

/// Adds the third argument, with the match in place of %0 and the captures in place of %1 to %9.
void add_expanded(lua_State* lua, luaL_Buffer& out, pattern_search& search, std::string_view whole) {
  auto form = checked_text(lua, 3);
  for (size_t i = 0; i < form.size(); ++i) {
    search.spend(1);
    auto is_escaped = form[i] == '%';
    auto c = !is_escaped ? form[i] : ++i < form.size() ? form[i] : '\0';
    if (!is_escaped || std::isdigit(static_cast<unsigned char>(c)) == 0) {
      luaL_addchar(&out, c);
    } else if (c == '0') {
      luaL_addlstring(&out, whole.data(), whole.size());
    } else {
      search.push_capture(static_cast<size_t>(c - '1'), whole);
      luaL_addvalue(&out);
    }
  }
}

/// Adds what the third argument, a function or a table, has for the match.
void add_looked_up(lua_State* lua, luaL_Buffer& out, pattern_search& search, std::string_view whole) {
  constexpr size_t lookup_steps = 20;
  search.spend(lookup_steps);
  if (lua_isfunction(lua, 3)) {
    lua_pushvalue(lua, 3);
    lua_call(lua, push_captures(lua, search, whole), 1);
  } else {
    search.push_capture(0, whole);
    lua_gettable(lua, 3);
  }
  if (lua_toboolean(lua, -1) == 0) { // The match stays as it is.
    lua_pop(lua, 1);
    return luaL_addlstring(&out, whole.data(), whole.size());
  }
  if (lua_isstring(lua, -1) == 0)
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  luaL_addvalue(&out);
}

int replace_matches(lua_State* lua) {
  auto text = checked_text(lua, 1), pattern = checked_pattern(lua, 2);
  auto count_max = luaL_optint(lua, 4, INT32_MAX), count = 0;
  auto is_text = lua_isstring(lua, 3) != 0, is_anchored = take_anchor(pattern);
  luaL_argcheck(lua, is_text || lua_isfunction(lua, 3) || lua_istable(lua, 3), 3, "string/function/table expected");
  pattern_search search{lua, text};
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  size_t copied = 0;
  for (size_t at = 0; at <= (is_anchored ? 0 : text.size()) && count < count_max;) {
    auto end = search.match_at(at, pattern);
    if (end != no_match) {
      luaL_addlstring(&out, text.data() + copied, at - copied);
      (is_text ? add_expanded : add_looked_up)(lua, out, search, text.substr(at, end - at));
      copied = end;
      ++count;
    }
    at = std::max(copied, at + 1);
  }
  luaL_addlstring(&out, text.data() + copied, text.size() - copied);
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

} // namespace

void add_pattern_library(lua_State* lua) {
  constexpr luaL_Reg functions[] = {{"find", find_first<true>},  {"match", find_first<false>},
                                    {"gmatch", iterate_matches}, {"gfind", iterate_matches},
                                    {"gsub", replace_matches},   {nullptr, nullptr}};
  lua_getfield(lua, -1, "string");
  luaL_register(lua, nullptr, functions);
  lua_pop(lua, 1);
}

} // namespace crema
