// Lua's own libraries and bit, without what reaches beyond the script or takes the process down.
#include "commands/scripting/script_context.hpp"
#include "commands/scripting/script_libraries.hpp"

extern "C" {
#include <lua5.1/lua-bitop.h>
}

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace crema {

namespace {

int script_pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1)); // next
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

/// Errors of redis.call are tables; they are caught as texts, as before Redis 7.
int script_pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  lua_pushboolean(lua, 1);
  lua_insert(lua, 1);
  if (lua_pcall(lua, lua_gettop(lua) - 2, LUA_MULTRET, 0) == 0)
    return lua_gettop(lua);
  if (lua_istable(lua, -1)) {
    lua_getfield(lua, -1, "err");
    lua_remove(lua, lua_isstring(lua, -1) != 0 ? -2 : -1);
  }
  lua_pushboolean(lua, 0);
  lua_replace(lua, 1);
  return 2;
}

/// Nothing can be set that outlasts the script.
int script_collectgarbage(lua_State* lua) {
  auto counts = std::strcmp(luaL_optstring(lua, 1, "collect"), "count") == 0;
  lua_pushnumber(lua, counts ? lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0 : 0);
  return 1;
}

/// The compiler of Lua 5.1 does not keep the name of what it compiles, so that is on the stack.
int script_loadstring(lua_State* lua) {
  auto source = checked_text(lua, 1);
  if (load_source(lua, source, luaL_optstring(lua, 2, source.data())) == 0)
    return 1;
  if (auto& script = script_context::of(lua); script.stopped())
    return script.raise(lua);
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

/// Returns a space, and then what the script's own function returns, in pieces between which the time is checked.
/// Upvalues: that function, the last text, and how much of it was passed on.
int read_piece(lua_State* lua) {
  check_time(lua);
  auto passed = static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3)));
  if (passed == lua_objlen(lua, lua_upvalueindex(2))) {
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_call(lua, 0, 1);
    if (lua_type(lua, -1) != LUA_TSTRING)
      return 1;
    lua_replace(lua, lua_upvalueindex(2));
    passed = 0;
  }
  auto piece = checked_text(lua, lua_upvalueindex(2)).substr(passed, source_piece_bytes);
  lua_pushinteger(lua, static_cast<lua_Integer>(passed + piece.size()));
  lua_replace(lua, lua_upvalueindex(3));
  lua_pushlstring(lua, piece.data(), piece.size());
  return 1;
}

int guard_load(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  lua_settop(lua, 2);
  if (lua_isnil(lua, 2)) {
    lua_pushliteral(lua, "=(load)");
    lua_replace(lua, 2);
  }
  lua_pushvalue(lua, 1);
  lua_pushliteral(lua, " ");
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, read_piece, 3);
  lua_replace(lua, 1);
  return guarded(lua);
}

/// The numbers that scripts get in Redis: those of lrand48().
int script_random(lua_State* lua) {
  auto& state = script_context::of(lua).random;
  state = (state * 0x5DEECE66D + 0xB) & ((uint64_t{1} << 48) - 1);
  auto x = static_cast<lua_Number>((state >> 17) % INT32_MAX) / INT32_MAX;
  auto count = lua_gettop(lua);
  if (count > 2)
    return luaL_error(lua, "wrong number of arguments");
  if (count > 0) {
    auto first = count == 1 ? 1 : luaL_checkint(lua, 1);
    auto last = luaL_checkint(lua, count);
    luaL_argcheck(lua, first <= last, count, "interval is empty");
    x = std::floor(x * (static_cast<lua_Number>(last) - first + 1)) + first;
  }
  lua_pushnumber(lua, x);
  return 1;
}

int script_randomseed(lua_State* lua) {
  script_context::of(lua).seed(luaL_checkint(lua, 1));
  return 0;
}

/// Lua 5.1 writes beyond its stack if there are more results than an int counts.
int guard_unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  int64_t first = luaL_optint(lua, 2, 1);
  int64_t last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  return last - first < LUAI_MAXCSTACK ? guarded(lua) : luaL_error(lua, "too many results to unpack");
}

/// Lua 5.1 repeats nothing as often as it is told, and neither allocates nor counts an instruction meanwhile.
int guard_rep(lua_State* lua) {
  if (lua_type(lua, 1) == LUA_TSTRING && lua_objlen(lua, 1) == 0 && luaL_checkint(lua, 2) > 0) {
    lua_pushinteger(lua, 0);
    lua_replace(lua, 2);
  }
  return guarded(lua);
}

/// table.insert and table.remove move every place from a position to the table's length, whether it is filled or not.
/// The position may be negative, and the length of a table with 30 elements may be 2^30.
template <int Arguments>
int guard_shift(lua_State* lua) {
  constexpr int64_t empty_places_max = 100'000, bytes_per_place = 16;
  if (lua_gettop(lua) >= Arguments && lua_istable(lua, 1) && lua_isnumber(lua, 2) != 0) {
    auto places = static_cast<int64_t>(lua_objlen(lua, 1)) - luaL_checkint(lua, 2);
    auto filled_max = static_cast<int64_t>(script_context::of(lua).heap_bytes()) / bytes_per_place;
    luaL_argcheck(lua, places <= filled_max + empty_places_max, 2, "position out of bounds");
  }
  return Arguments == 3 ? guard_change(lua) : guarded(lua);
}

/// Calls its upvalue with two arguments, or if that is nil compares them.
int call_in_time(lua_State* lua) {
  check_time(lua);
  if (lua_isnil(lua, lua_upvalueindex(1))) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
  }
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 2, 1);
  return 1;
}

/// For functions that loop over a table. No instruction is counted unless their callback is written in Lua.
template <bool HasDefault>
int guard_callback(lua_State* lua) {
  if (lua_istable(lua, 1) && (lua_iscfunction(lua, 2) != 0 || (HasDefault && lua_isnoneornil(lua, 2)))) {
    lua_settop(lua, 2);
    lua_pushcclosure(lua, call_in_time, 1);
  }
  return guarded(lua);
}

/// bit.tohex takes -8 for eight large digits, and fails to negate the smallest int. It reads any number, or text of a
/// number, as 32 bits; so it is given the result of that.
int guard_tohex(lua_State* lua) {
  if (lua_isnumber(lua, 2) != 0) {
    auto bits = std::fmod(std::nearbyint(lua_tonumber(lua, 2)), 0x1p32);
    auto digits = std::isnan(bits) ? 0 : static_cast<int32_t>(static_cast<int64_t>(bits));
    lua_pushinteger(lua, std::max(digits, -8));
    lua_replace(lua, 2);
  }
  return guarded(lua);
}

void guard_library(lua_State* lua, const char* library, std::initializer_list<const char*> names, lua_CFunction guard) {
  lua_getfield(lua, -1, library);
  guard_functions(lua, names, guard);
  lua_pop(lua, 1);
}

} // namespace

void add_lua_library(lua_State* lua) {
  for (auto open : {luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_os, luaopen_bit}) {
    lua_pushcfunction(lua, open);
    lua_pushliteral(lua, "");
    lua_call(lua, 1, 0);
  }
  for (const auto* name : {"dofile", "loadfile", "print", "getfenv", "setfenv", "newproxy"}) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
  constexpr luaL_Reg replaced[] = {{"pcall", script_pcall},
                                   {"collectgarbage", script_collectgarbage},
                                   {"loadstring", script_loadstring},
                                   {nullptr, nullptr}};
  luaL_register(lua, nullptr, replaced);
  guard_functions(lua, {"rawset", "setmetatable"}, guard_change);
  guard_functions(lua, {"rawget", "next"}, guard_look);
  guard_functions(lua, {"unpack"}, guard_unpack);
  guard_functions(lua, {"load"}, guard_load);
  lua_getfield(lua, -1, "next");
  lua_pushcclosure(lua, script_pairs, 1);
  lua_setfield(lua, -2, "pairs");

  guard_library(lua, "table", {"insert"}, guard_shift<3>);
  guard_library(lua, "table", {"remove"}, guard_shift<2>);
  guard_library(lua, "table", {"sort"}, guard_callback<true>);
  guard_library(lua, "table", {"foreach", "foreachi"}, guard_callback<false>);
  guard_library(lua, "string", {"rep"}, guard_rep);
  guard_library(lua, "bit", {"tohex"}, guard_tohex);

  constexpr luaL_Reg random[] = {{"random", script_random}, {"randomseed", script_randomseed}, {nullptr, nullptr}};
  lua_getfield(lua, -1, "math");
  luaL_register(lua, nullptr, random);
  lua_pop(lua, 1);

  lua_createtable(lua, 0, 1); // os has nothing else for scripts.
  lua_getfield(lua, -2, "os");
  lua_getfield(lua, -1, "clock");
  lua_setfield(lua, -3, "clock");
  lua_pop(lua, 1);
  lua_setfield(lua, -2, "os");
}

} // namespace crema
