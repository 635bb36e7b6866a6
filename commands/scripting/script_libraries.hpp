// What scripts find: the libraries of Lua that are safe, cjson, cmsgpack, struct, bit, and `redis`.
#pragma once

#include <lua5.1/lua.hpp>

#include <cstddef>
#include <functional>
#include <initializer_list>
#include <string_view>

namespace crema {

/// Fills a new state. No script can change what a later one finds there.
void open_script_libraries(lua_State* lua);
/// Makes the value on top the global KEYS or ARGV, and removes it.
void set_script_global(lua_State* lua, const char* name);

/// The compiler gets so much text between two looks at the clock.
constexpr size_t source_piece_bytes = 1024;
/// As luaL_loadbuffer, for source text only. It fails if the script is stopped meanwhile: the time of the compiler can
/// grow with the square of the text.
int load_source(lua_State* lua, std::string_view source, const char* name);

// The parts of open_script_libraries(). Each adds to the table of globals on top.
void add_lua_library(lua_State* lua);
void add_pattern_library(lua_State* lua);
void add_json_library(lua_State* lua);
void add_msgpack_library(lua_State* lua);
void add_struct_library(lua_State* lua);
void add_redis_library(lua_State* lua);

/// As luaL_checklstring.
std::string_view checked_text(lua_State* lua, int index);
/// Ends the script if its time is up. For C functions, which count no instructions.
void check_time(lua_State* lua);
/// Runs a library function that cannot be paused, beside the shard if it works on many bytes. It must raise no error.
void run_unpaused(size_t bytes, const std::function<void()>& work);
/// For loops: calls check_time() at every thousandth step.
inline void check_time_at(lua_State* lua, size_t step) {
  if (step % 1000 == 999)
    check_time(lua);
}

/// Puts a guard before functions of the table on top. It runs in their place, so that errors name the same line, and
/// goes on with guarded().
void guard_functions(lua_State* lua, std::initializer_list<const char*> names, lua_CFunction guard);
int guarded(lua_State* lua);

/// Replaces the table on top by an empty one, which shows what is in the table and cannot be changed.
void protect_table(lua_State* lua);
/// Makes reading a missing field of the table on top an error.
void refuse_unknown_fields(lua_State* lua);
/// For functions that change a table without asking its metatable.
int guard_change(lua_State* lua);
/// For functions that read a table without asking its metatable.
int guard_look(lua_State* lua);

} // namespace crema
