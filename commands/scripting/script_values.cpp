#include "commands/scripting/script_values.hpp"

#include "base/hex.hpp"
#include "commands/metered.hpp"
#include "commands/scripting/script_libraries.hpp"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace crema {

using commands::reply;

namespace {

void push_text(lua_State* lua, std::string_view text) { lua_pushlstring(lua, text.data(), text.size()); }

/// Replaces the value on top by {name = value}.
void wrap_in_field(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

void push_field(lua_State* lua, const char* name, std::string_view text) {
  push_text(lua, text);
  wrap_in_field(lua, name);
}

void push_items(lua_State* lua, const reply* first, size_t count, bool resp3) {
  lua_createtable(lua, static_cast<int>(count), 0);
  for (size_t i = 0; i < count; ++i) {
    check_time_at(lua, i);
    push_reply(lua, first[i], resp3);
    lua_rawseti(lua, -2, static_cast<int>(i + 1));
  }
}

void push_pairs(lua_State* lua, const std::vector<reply>& items, bool resp3) {
  lua_createtable(lua, static_cast<int>(items.size() / 2), 0);
  for (size_t i = 0; i < items.size() / 2; ++i) {
    push_items(lua, &items[2 * i], 2, resp3);
    lua_rawseti(lua, -2, static_cast<int>(i + 1));
  }
}

/// {map = {key = value}} or {set = {member = true}}
void push_members(lua_State* lua, const std::vector<reply>& items, bool is_map) {
  lua_newtable(lua);
  for (size_t i = 0; i < items.size(); ++i) {
    check_time_at(lua, is_map ? i / 2 : i);
    push_reply(lua, items[i], true);
    is_map ? push_reply(lua, items[++i], true) : lua_pushboolean(lua, 1);
    lua_rawset(lua, -3);
  }
  wrap_in_field(lua, is_map ? "map" : "set");
}

void push_verbatim(lua_State* lua, std::string_view text, bool resp3) {
  push_text(lua, text.substr(std::min<size_t>(4, text.size())));
  if (!resp3)
    return;
  wrap_in_field(lua, "string");
  push_text(lua, text.substr(0, 3));
  lua_setfield(lua, -2, "format");
  wrap_in_field(lua, "verbatim_string");
}

int64_t to_whole(lua_Number x) {
  constexpr lua_Number end = 9223372036854775808.0;
  return x >= -end && x < end ? static_cast<int64_t>(x) : INT64_MIN; // The latter as Redis does on x86.
}

class reply_reader {
public:
  reply_reader(lua_State* lua, size_t bytes_max, bool resp3, work_meter& meter)
      : lua_(lua), bytes_left_(bytes_max), resp3_(resp3), meter_(meter) {}
  bool full() const { return full_; }

  /// Of the value on top, which it removes.
  reply take(int depth) {
    auto result = read(depth);
    lua_pop(lua_, 1);
    count(sizeof(reply) + result.text.size());
    meter_.charge(50 + result.text.size() / 2);
    return result;
  }

private:
  reply read(int depth) {
    switch (lua_type(lua_, -1)) {
    case LUA_TSTRING:
      return reply::bulk({lua_tostring(lua_, -1), lua_objlen(lua_, -1)});
    case LUA_TNUMBER:
      return reply::integer(to_whole(lua_tonumber(lua_, -1)));
    case LUA_TBOOLEAN:
      if (resp3_)
        return {reply::kind::boolean, lua_toboolean(lua_, -1), {}, {}};
      return lua_toboolean(lua_, -1) != 0 ? reply::integer(1) : reply{};
    case LUA_TTABLE:
      return read_table(depth);
    default:
      return {};
    }
  }

  reply read_table(int depth) {
    if (depth >= reply::nested_max || lua_checkstack(lua_, 6) == 0)
      return reply::error("ERR reached lua stack limit");
    if (auto error = text_of("err"))
      return reply::error(in_one_line(std::move(*error)));
    if (auto ok = text_of("ok"))
      return reply::status(in_one_line(std::move(*ok)));
    if (auto x = read_typed(depth))
      return std::move(*x);
    std::vector<reply> items;
    for (int i = 1; !full_; ++i) {
      lua_rawgeti(lua_, -1, i);
      if (lua_isnil(lua_, -1)) {
        lua_pop(lua_, 1);
        break;
      }
      commands::metered_push(meter_, items, take(depth + 1));
    }
    return reply::array(std::move(items));
  }

  /// {double = 3.5} and the other types of RESP3.
  std::optional<reply> read_typed(int depth) {
    if (push_if("double", LUA_TNUMBER)) {
      auto text = fmt::format("{:.17g}", lua_tonumber(lua_, -1));
      lua_pop(lua_, 1);
      return reply{reply::kind::real, 0, std::move(text), {}};
    }
    if (auto digits = text_of("big_number"))
      return reply{reply::kind::big_number, 0, in_one_line(std::move(*digits)), {}};
    if (push_if("verbatim_string", LUA_TTABLE)) {
      auto format = text_of("format"), text = bytes_of("string");
      lua_pop(lua_, 1);
      if (format && text)
        return reply{reply::kind::verbatim, 0, fmt::format("{:3.3}:{}", *format, *text), {}};
    }
    if (push_if("map", LUA_TTABLE))
      return take_members(reply::kind::map, depth);
    return push_if("set", LUA_TTABLE) ? std::optional{take_members(reply::kind::set, depth)} : std::nullopt;
  }

  reply take_members(reply::kind what, int depth) {
    reply result{what, 0, {}, {}};
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      if (full_) {
        lua_pop(lua_, 2);
        break;
      }
      lua_pushvalue(lua_, -2);
      commands::metered_push(meter_, result.items, take(depth + 1));
      if (what == reply::kind::map)
        commands::metered_push(meter_, result.items, take(depth + 1));
      else
        lua_pop(lua_, 1);
    }
    lua_pop(lua_, 1);
    return result;
  }

  /// The field of the table on top, if it has this type.
  bool push_if(const char* field, int type) {
    meter_.charge(50);
    lua_pushstring(lua_, field);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type)
      return true;
    lua_pop(lua_, 1);
    return false;
  }

  std::optional<std::string> bytes_of(const char* field) {
    if (!push_if(field, LUA_TSTRING))
      return std::nullopt;
    meter_.charge(lua_objlen(lua_, -1));
    std::string result{lua_tostring(lua_, -1), lua_objlen(lua_, -1)};
    lua_pop(lua_, 1);
    return result;
  }

  /// Up to a zero byte.
  std::optional<std::string> text_of(const char* field) {
    auto result = bytes_of(field);
    if (result)
      result->resize(std::min(result->find('\0'), result->size()));
    return result;
  }

  void count(size_t bytes) {
    full_ = full_ || bytes > bytes_left_;
    bytes_left_ -= full_ ? 0 : bytes;
  }

  lua_State* lua_;
  size_t bytes_left_;
  bool resp3_;
  work_meter& meter_;
  bool full_ = false;
};

} // namespace

void push_reply(lua_State* lua, const reply& x, bool resp3) {
  luaL_checkstack(lua, 4, "a reply is nested too deeply");
  switch (x.what) {
  case reply::kind::nil:
  case reply::kind::nil_array:
    return resp3 ? lua_pushnil(lua) : lua_pushboolean(lua, 0);
  case reply::kind::status:
    return push_field(lua, "ok", x.text);
  case reply::kind::error:
    return push_field(lua, "err", x.text);
  case reply::kind::integer:
    return lua_pushnumber(lua, static_cast<lua_Number>(x.number));
  case reply::kind::boolean:
    return resp3 ? lua_pushboolean(lua, x.number != 0 ? 1 : 0) : lua_pushinteger(lua, x.number);
  case reply::kind::bulk:
    return push_text(lua, x.text);
  case reply::kind::real:
    if (!resp3)
      return push_text(lua, x.text);
    lua_pushnumber(lua, std::strtod(x.text.c_str(), nullptr));
    return wrap_in_field(lua, "double");
  case reply::kind::big_number:
    return resp3 ? push_field(lua, "big_number", x.text) : push_text(lua, x.text);
  case reply::kind::verbatim:
    return push_verbatim(lua, x.text, resp3);
  case reply::kind::entries:
    return resp3 ? push_members(lua, x.items, true) : push_pairs(lua, x.items, false);
  case reply::kind::pairs:
    if (resp3)
      return push_pairs(lua, x.items, true);
    break;
  case reply::kind::map:
  case reply::kind::set:
    if (resp3)
      return push_members(lua, x.items, x.what == reply::kind::map);
    break;
  case reply::kind::array:
  case reply::kind::published:
    break;
  }
  push_items(lua, x.items.data(), x.items.size(), resp3);
}

void push_script_error(lua_State* lua, const char* text) {
  lua_createtable(lua, 0, 1);
  lua_pushfstring(lua, std::strchr(text, ' ') != nullptr ? "%s" : "ERR %s", text);
  lua_setfield(lua, -2, "err");
}

std::optional<reply> to_reply(lua_State* lua, size_t bytes_max, bool resp3, work_meter& meter) {
  reply_reader reader{lua, bytes_max, resp3, meter};
  auto result = reader.take(0);
  if (!reader.full())
    return result;
  commands::discard_reply(meter, result);
  return std::nullopt;
}

std::string in_one_line(std::string text) {
  constexpr auto ends = "\r\n";
  text.erase(std::min(text.find_last_not_of(ends) + 1, text.size()));
  text.erase(0, text.find_first_not_of(ends));
  std::replace_if(text.begin(), text.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return text;
}

std::array<char, 41> sha1_of(std::string_view text) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest);
  std::array<char, 41> result{};
  for (size_t i = 0; i < sizeof(digest); ++i)
    std::ranges::copy(hex_digits(digest[i]), &result.at(2 * i));
  return result;
}

} // namespace crema
