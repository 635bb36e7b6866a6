#include "commands/scripting/script_registration.hpp"

#include "base/text.hpp"
#include "commands/scripting/script_header.hpp"
#include "commands/scripting/script_libraries.hpp"
#include "commands/scripting/script_values.hpp"

#include <algorithm>

namespace crema {

namespace {

// Keys of the registry, which are set while a library runs.
constexpr auto registered_so_far = "library.functions"; // Name in lower case -> list of the four parts.
constexpr auto registered_library_globals = "library.globals";

/// Where a part of a function is: on the stack of register_function, and in the list that it stores.
enum part : int { name_part = 1, callback_part, description_part, flags_part };

void require(lua_State* lua, bool holds, const char* fault) {
  if (holds)
    return;
  push_script_error(lua, lua_pushfstring(lua, "ERR %s", fault));
  lua_error(lua);
}

/// Replaces the list of flags on top by their bits.
void read_flag_list(lua_State* lua) {
  const auto& all = commands::script_flags;
  require(lua, lua_istable(lua, -1),
          "flags argument to redis.register_function must be a table representing function flags");
  lua_Integer bits = 0;
  for (int i = 1; lua_rawgeti(lua, -1, i), !lua_isnil(lua, -1); lua_pop(lua, 1), ++i) {
    auto word = lua_isstring(lua, -1) != 0 ? checked_text(lua, -1) : "";
    auto found = std::find_if(all.begin(), all.end(), [word](auto flag) { return iequals(word, flag); });
    require(lua, found != all.end(), "unknown flag given");
    bits |= 1 << (found - all.begin());
  }
  lua_pop(lua, 2);
  lua_pushinteger(lua, bits);
}

/// Turns the one argument, a table, into the four parts.
void spread_named_arguments(lua_State* lua) {
  require(lua, lua_istable(lua, 1),
          "calling redis.register_function with a single argument is only applicable to Lua table (representing named "
          "arguments).");
  for (int i = name_part; i <= flags_part; ++i) {
    lua_pushnil(lua);
    lua_insert(lua, 1);
  }
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    require(lua, lua_isstring(lua, -2) != 0, "named argument key given to redis.register_function is not a string");
    auto key = checked_text(lua, -2); // A number is changed into a text here, but is an unknown argument anyway.
    auto is_text = lua_isstring(lua, -1) != 0;
    if (iequals(key, "function_name")) {
      require(lua, is_text, "function_name argument given to redis.register_function must be a string");
      lua_replace(lua, name_part);
    } else if (iequals(key, "description")) {
      require(lua, is_text, "description argument given to redis.register_function must be a string");
      lua_replace(lua, description_part);
    } else if (iequals(key, "callback")) {
      require(lua, lua_isfunction(lua, -1), "callback argument given to redis.register_function must be a function");
      lua_replace(lua, callback_part);
    } else {
      require(lua, iequals(key, "flags"), "unknown argument given to redis.register_function");
      read_flag_list(lua);
      lua_replace(lua, flags_part);
    }
  }
  require(lua, !lua_isnil(lua, name_part), "redis.register_function must get a function name argument");
  require(lua, !lua_isnil(lua, callback_part), "redis.register_function must get a callback argument");
}

int register_function(lua_State* lua) {
  auto count = lua_gettop(lua);
  lua_getfield(lua, LUA_REGISTRYINDEX, registered_so_far);
  require(lua, lua_istable(lua, -1), "redis.register_function can only be called on FUNCTION LOAD command");
  lua_pop(lua, 1);
  require(lua, count == 1 || count == 2, "wrong number of arguments to redis.register_function");
  if (count == 1)
    spread_named_arguments(lua);
  lua_settop(lua, flags_part);
  require(lua, lua_isstring(lua, name_part) != 0, "first argument to redis.register_function must be a string");
  require(lua, lua_isfunction(lua, callback_part), "second argument to redis.register_function must be a function");
  auto name = checked_text(lua, name_part);
  require(lua, is_function_name(name), bad_function_name);

  lua_getfield(lua, LUA_REGISTRYINDEX, registered_so_far);
  luaL_Buffer key;
  luaL_buffinit(lua, &key);
  for (auto c : name)
    luaL_addchar(&key, to_lower(c));
  luaL_pushresult(&key);
  lua_pushvalue(lua, -1);
  lua_rawget(lua, -3);
  require(lua, lua_isnil(lua, -1), "Function already exists in the library");
  lua_pop(lua, 1);
  lua_createtable(lua, flags_part, 0);
  for (int i = name_part; i <= flags_part; ++i) {
    lua_pushvalue(lua, i);
    lua_rawseti(lua, -2, i);
  }
  lua_rawset(lua, -3);
  return 0;
}

void push_library_globals(lua_State* lua) {
  lua_newtable(lua);
  lua_newtable(lua);
  lua_getglobal(lua, "redis");
  for (const auto* name : {"log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING", "REDIS_VERSION",
                           "REDIS_VERSION_NUM", "SERVER_NAME"}) {
    lua_getfield(lua, -1, name);
    lua_setfield(lua, -3, name);
  }
  lua_pop(lua, 1);
  lua_pushcfunction(lua, register_function);
  lua_setfield(lua, -2, "register_function");
  refuse_unknown_fields(lua);
  protect_table(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "server");
  lua_setfield(lua, -2, "redis");
  refuse_unknown_fields(lua);
  protect_table(lua);
}

/// Reads a part of the list on top.
std::optional<std::string> text_of_part(lua_State* lua, part which) {
  lua_rawgeti(lua, -1, which);
  auto text = lua_isnil(lua, -1) ? std::nullopt : std::optional{std::string{checked_text(lua, -1)}};
  lua_pop(lua, 1);
  return text;
}

} // namespace

void begin_registration(lua_State* lua) {
  push_library_globals(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, LUA_REGISTRYINDEX, registered_library_globals);
  lua_setfenv(lua, -2);
  lua_newtable(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, LUA_REGISTRYINDEX, registered_so_far);
  lua_insert(lua, -2);
}

void end_registration(lua_State* lua) {
  lua_getfield(lua, LUA_REGISTRYINDEX, registered_library_globals);
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  lua_setmetatable(lua, -2);
  lua_pop(lua, 1);
  for (const auto* key : {registered_library_globals, registered_so_far}) {
    lua_pushnil(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, key);
  }
}

std::optional<uint64_t> select_function(lua_State* lua, const std::string& name) {
  lua_getfield(lua, -1, to_lower(name).c_str());
  if (lua_isnil(lua, -1))
    return std::nullopt;
  lua_rawgeti(lua, -1, callback_part);
  lua_replace(lua, -3);
  lua_rawgeti(lua, -1, flags_part);
  auto flags = static_cast<uint64_t>(lua_tointeger(lua, -1));
  lua_pop(lua, 2);
  return flags;
}

result<std::vector<commands::library_function>> registered_functions(lua_State* lua) {
  std::vector<commands::library_function> all;
  size_t bytes = 0; // Lua holds a description once, however many functions have it.
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 2)) {
    auto& x = all.emplace_back();
    x.name = text_of_part(lua, name_part).value_or("");
    x.description = text_of_part(lua, description_part);
    lua_rawgeti(lua, -1, flags_part);
    x.flags = static_cast<uint64_t>(lua_tointeger(lua, -1));
    bytes += x.name.size() + (x.description ? x.description->size() : 0);
    if (bytes > commands::function_library::bytes_max)
      return fail(commands::function_library::too_large);
  }
  if (all.empty())
    return fail("ERR No functions registered");
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return all;
}

} // namespace crema
