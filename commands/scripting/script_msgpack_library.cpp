// cmsgpack: MessagePack without its binary and extension types, as in Redis.
#include "commands/scripting/script_bytes.hpp"
#include "commands/scripting/script_libraries.hpp"

#include <cmath>

namespace crema {

namespace {

constexpr int packed_depth_max = 16;     // A deeper table is packed as nil, which ends cycles.
constexpr int unpacked_depth_max = 1000; // Deeper input is refused, as cjson does.

/// The first byte of a value. In a family, each following tag stands for a field of twice the size.
enum tag : uint8_t {
  short_map = 0x80,
  short_array = 0x90,
  short_string = 0xA0,
  nil = 0xC0,
  boolean_false = 0xC2,
  boolean_true = 0xC3,
  float_32 = 0xCA,
  unsigned_8 = 0xCC,
  signed_8 = 0xD0,
  string_8 = 0xD9,
  array_16 = 0xDC,
  map_16 = 0xDE,
  short_negative = 0xE0,
};

class packer {
public:
  explicit packer(lua_State* lua) : lua_(lua), out_(lua) {}
  void push_result() const { out_.push_result(); }

  /// Packs the value on top and removes it.
  void take(int depth) {
    check_time_at(lua_, values_++);
    auto type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) {
      auto text = checked_text(lua_, -1);
      text.size() < 32 ? add_byte(short_string | text.size()) : add_field(string_8, 1, text.size(), text.size());
      out_.add(text);
    } else if (type == LUA_TNUMBER) {
      add_number(lua_tonumber(lua_, -1));
    } else if (type == LUA_TBOOLEAN) {
      add_byte(lua_toboolean(lua_, -1) != 0 ? boolean_true : boolean_false);
    } else if (type == LUA_TTABLE && depth < packed_depth_max) {
      add_table(depth);
    } else {
      add_byte(nil);
    }
    lua_pop(lua_, 1);
  }

private:
  void add_byte(uint64_t x) { out_.add_integer(x, 1); }

  /// Adds `x` with the first tag of a family whose field can hold `magnitude`.
  void add_field(unsigned tag, size_t bytes, uint64_t magnitude, uint64_t x) {
    for (; bytes < 8 && magnitude >> (8 * bytes) != 0; bytes *= 2)
      ++tag;
    add_byte(tag);
    out_.add_integer(x, bytes);
  }

  void add_number(double x) {
    if (!(x >= -0x1p63 && x < 0x1p63) || x != std::floor(x)) {
      size_t bytes = static_cast<float>(x) == x ? 4 : 8;
      return add_field(float_32 + bytes / 8, bytes, 0, bits_of_float(x, bytes));
    }
    auto bits = static_cast<uint64_t>(static_cast<int64_t>(x));
    if (x >= -32 && x < 128)
      return add_byte(bits);
    add_field(x < 0 ? signed_8 : unsigned_8, 1, x < 0 ? ~bits << 1 : bits, bits);
  }

  /// A table is an array if its keys are exactly 1 to n.
  void add_table(int depth) {
    check_time(lua_); // A table may be visited many times, and be large although it is empty.
    luaL_checkstack(lua_, 5, "in function cmsgpack.pack");
    size_t count = 0;
    double highest = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1), ++count) {
      check_time_at(lua_, count);
      auto key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      highest = std::max(highest, key >= 1 && key == std::floor(key) ? key : HUGE_VAL);
    }
    auto is_array = highest == static_cast<double>(count);
    count < 16 ? add_byte((is_array ? short_array : short_map) | count)
               : add_field(is_array ? array_16 : map_16, 2, count, count);
    if (is_array) {
      for (size_t i = 1; i <= count; ++i) {
        lua_rawgeti(lua_, -1, static_cast<int>(i));
        take(depth + 1);
      }
      return;
    }
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      take(depth + 1);
      take(depth + 1);
    }
  }

  lua_State* lua_;
  script_bytes out_;
  size_t values_ = 0;
};

class unpacker {
public:
  unpacker(lua_State* lua, std::string_view input) : lua_(lua), rest_(input) {}
  size_t bytes_left() const { return rest_.size(); }

  void push_next(int depth) {
    constexpr size_t values_between_looks = 256;
    if (++values_ % values_between_looks == 0)
      check_time(lua_);
    luaL_checkstack(lua_, 3, "too many return values at once; use unpack_one or unpack_limit instead.");
    auto first = take(1);
    auto tag = static_cast<uint8_t>(first[0]);
    auto is_in = [&](unsigned family, unsigned count) { return tag >= family && tag < family + count; };
    auto field = [&](unsigned family, size_t bytes) { return take(bytes << (tag - family)); };
    if (tag < short_map || tag >= short_negative)
      lua_pushinteger(lua_, read_signed(first));
    else if (tag < short_string)
      push_table(tag >= short_array, tag % 16, depth);
    else if (tag < nil)
      push_string(tag % 32);
    else if (tag == nil)
      lua_pushnil(lua_);
    else if (is_in(boolean_false, 2))
      lua_pushboolean(lua_, tag - boolean_false);
    else if (is_in(float_32, 2))
      lua_pushnumber(lua_, read_float(field(float_32, 4)));
    else if (is_in(unsigned_8, 4) || is_in(signed_8, 4)) // Redis reads an unsigned 64-bit number as signed.
      lua_pushinteger(lua_, tag < signed_8 ? static_cast<int64_t>(read_unsigned(field(unsigned_8, 1)))
                                           : read_signed(field(signed_8, 1)));
    else if (is_in(string_8, 3))
      push_string(read_unsigned(field(string_8, 1)));
    else if (is_in(array_16, 4))
      push_table(tag < map_16, read_unsigned(field(tag < map_16 ? array_16 : map_16, 2)), depth);
    else
      luaL_error(lua_, "Bad data format in input.");
  }

private:
  std::string_view take(size_t bytes) {
    if (bytes > rest_.size())
      luaL_error(lua_, "Missing bytes in input.");
    auto taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }

  void push_string(size_t bytes) { lua_pushlstring(lua_, take(bytes).data(), bytes); }

  /// The table grows with what is read: `count` is not to be trusted.
  void push_table(bool is_array, uint64_t count, int depth) {
    if (depth >= unpacked_depth_max)
      luaL_error(lua_, "Input is nested too deeply.");
    lua_newtable(lua_);
    for (uint64_t i = 1; i <= count; ++i) {
      is_array ? lua_pushnumber(lua_, static_cast<lua_Number>(i)) : push_next(depth + 1);
      push_next(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* lua_;
  std::string_view rest_;
  size_t values_ = 0;
};

int pack_values(lua_State* lua) {
  auto count = lua_gettop(lua);
  luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
  packer out{lua};
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    out.take(0);
  }
  out.push_result();
  return 1;
}

/// Returns the offset of the rest, or -1 if there is none, and then the values.
/// If `limit` and `offset` are both 0, it returns all values and no offset.
int unpack_values(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  auto input = checked_text(lua, 1);
  auto size = static_cast<int>(input.size());
  if (offset < 0 || limit < 0)
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", static_cast<int>(offset),
                      size);
  if (offset > size)
    return luaL_error(lua, "Start offset %d greater than input length %d.", static_cast<int>(offset), size);
  lua_settop(lua, 1);
  auto takes_all = limit == 0 && offset == 0;
  unpacker in{lua, input.substr(static_cast<size_t>(offset))};
  while (in.bytes_left() > 0 && (takes_all || limit-- > 0))
    in.push_next(0);
  if (!takes_all) {
    lua_pushinteger(lua, in.bytes_left() > 0 ? static_cast<lua_Integer>(input.size() - in.bytes_left()) : -1);
    lua_insert(lua, 2);
  }
  return lua_gettop(lua) - 1;
}

} // namespace

void add_msgpack_library(lua_State* lua) {
  constexpr luaL_Reg functions[] = {
      {"pack", pack_values},
      {"unpack", [](lua_State* x) { return unpack_values(x, 0, 0); }},
      {"unpack_one", [](lua_State* x) { return unpack_values(x, 1, luaL_optinteger(x, 2, 0)); }},
      {"unpack_limit",
       [](lua_State* x) { return unpack_values(x, luaL_checkinteger(x, 2), luaL_optinteger(x, 3, 0)); }},
      {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_register(lua, nullptr, functions);
  lua_setfield(lua, -2, "cmsgpack");
}

} // namespace crema
