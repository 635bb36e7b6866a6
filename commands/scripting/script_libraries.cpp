#include "commands/scripting/script_libraries.hpp"

#include "commands/scripting/script_watch.hpp"
#include "commands/scripting/sliced_thread.hpp"

namespace crema {

namespace {

constexpr auto registered_globals = "globals"; // What is behind the stand-in for _G.
constexpr auto readonly_text = "Attempt to modify a readonly table";

int refuse_change(lua_State* lua) { return luaL_error(lua, readonly_text); }

int refuse_unknown_global(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", luaL_optstring(lua, 2, "?"));
}

/// Is it a stand-in that protect_table() has made?
bool is_protected(lua_State* lua, int index) {
  if (lua_istable(lua, index) == 0 || luaL_getmetafield(lua, index, "__newindex") == 0)
    return false;
  auto result = lua_tocfunction(lua, -1) == refuse_change;
  lua_pop(lua, 1);
  return result;
}

/// s:len() still finds the library; scripts only see its stand-in.
void protect_strings(lua_State* lua) {
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_createtable(lua, 0, 1);
  lua_getglobal(lua, "string");
  lua_setfield(lua, -2, "__index");
  protect_table(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

} // namespace

void open_script_libraries(lua_State* lua) {
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  add_lua_library(lua);
  add_pattern_library(lua);
  add_json_library(lua);
  add_msgpack_library(lua);
  add_struct_library(lua);
  add_redis_library(lua);
  for (const auto* name :
       {"bit", "cjson", "cmsgpack", "coroutine", "math", "os", "redis", "string", "struct", "table"}) {
    lua_getfield(lua, -1, name);
    protect_table(lua);
    lua_setfield(lua, -2, name);
  }
  lua_getfield(lua, -1, "redis");
  lua_setfield(lua, -2, "server");
  protect_strings(lua);

  refuse_unknown_fields(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, LUA_REGISTRYINDEX, registered_globals);
  protect_table(lua);
  lua_replace(lua, LUA_GLOBALSINDEX);
  lua_getmetatable(lua, LUA_GLOBALSINDEX); // As in Redis, getmetatable(_G) is a read-only table.
  lua_newtable(lua);
  protect_table(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 1);
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  set_script_global(lua, "_G");
}

int load_source(lua_State* lua, std::string_view source, const char* name) {
  struct pieces {
    std::string_view rest;
    size_t given = 0;
  } all{source};
  auto read = [](lua_State* reading, void* data, size_t* size) -> const char* {
    constexpr size_t unchecked_pieces = 4;
    auto& x = *static_cast<pieces*>(data);
    if (x.given > unchecked_pieces && !script_watch::of(reading).has_time())
      return nullptr;
    auto piece = x.given == 0 ? " " : x.rest.substr(0, source_piece_bytes); // Byte code does not begin with a space.
    x.rest.remove_prefix(x.given++ == 0 ? 0 : piece.size());
    *size = piece.size();
    return piece.data();
  };
  auto status = lua_load(lua, read, &all, name);
  return script_watch::of(lua).stopped() ? LUA_ERRMEM : status;
}

void set_script_global(lua_State* lua, const char* name) {
  lua_getfield(lua, LUA_REGISTRYINDEX, registered_globals);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
  lua_pop(lua, 1);
}

std::string_view checked_text(lua_State* lua, int index) {
  size_t size = 0;
  const auto* text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

void check_time(lua_State* lua) {
  if (auto& script = script_watch::of(lua); !script.has_time())
    script.raise(lua);
}

void run_unpaused(size_t bytes, const std::function<void()>& work) {
  constexpr size_t many_bytes = size_t{1} << 20;
  bytes < many_bytes ? work() : sliced_thread::run_aside(work);
}

void guard_functions(lua_State* lua, std::initializer_list<const char*> names, lua_CFunction guard) {
  for (const auto* name : names) {
    lua_getfield(lua, -1, name);
    if (lua_getupvalue(lua, -1, 1) == nullptr) // Functions of cjson find their options there.
      lua_pushnil(lua);
    lua_insert(lua, -2);
    lua_pushcclosure(lua, guard, 2);
    lua_setfield(lua, -2, name);
  }
}

int guarded(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(2))(lua); }

void protect_table(lua_State* lua) {
  lua_newtable(lua);
  lua_createtable(lua, 0, 3);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, refuse_change);
  lua_setfield(lua, -2, "__newindex");
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_replace(lua, -2);
}

void refuse_unknown_fields(lua_State* lua) {
  lua_createtable(lua, 0, 1);
  lua_pushcfunction(lua, refuse_unknown_global);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

int guard_change(lua_State* lua) {
  if (!is_protected(lua, 1))
    return guarded(lua);
  lua_pushstring(lua, readonly_text);
  return lua_error(lua);
}

int guard_look(lua_State* lua) {
  if (is_protected(lua, 1)) {
    luaL_getmetafield(lua, 1, "__index");
    lua_replace(lua, 1);
  }
  return guarded(lua);
}

} // namespace crema
