// The table `redis` of scripts, which Valkey calls `server`.
#include "commands/redis_version.hpp"
#include "commands/scripting/script_context.hpp"
#include "commands/scripting/script_libraries.hpp"
#include "commands/scripting/script_values.hpp"

#include <cmath>
#include <cstdio>
#include <utility>

namespace crema {

namespace {

/// Lua itself would write only 14 digits. Most numbers are integers, for which snprintf is slow.
std::string text_of_argument(lua_Number x) {
  if (x == std::trunc(x) && std::abs(x) < 0x1p53 && (x != 0 || !std::signbit(x)))
    return std::to_string(static_cast<int64_t>(x));
  char digits[32];
  std::snprintf(digits, sizeof(digits), "%.17g", x);
  return digits;
}

/// @pre all are strings or numbers.
commands::arguments take_arguments(lua_State* lua) {
  auto count = lua_gettop(lua);
  commands::arguments result;
  result.reserve(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i)
    if (lua_type(lua, i) == LUA_TNUMBER)
      result.push_back(text_of_argument(lua_tonumber(lua, i)));
    else
      result.emplace_back(lua_tostring(lua, i), lua_objlen(lua, i));
  return result;
}

const char* fault_in_arguments(lua_State* lua) {
  if (lua_gettop(lua) == 0)
    return "ERR Please specify at least one argument for this redis lib call";
  for (int i = 1; i <= lua_gettop(lua); ++i)
    if (lua_isstring(lua, i) == 0)
      return "ERR Lua redis lib command arguments must be strings or integers";
  return nullptr;
}

/// Stops the script if a copy of its arguments would be too large. Lua holds a string once, however often it is passed.
void check_arguments_size(lua_State* lua) {
  auto& script = script_context::of(lua);
  size_t bytes = 0;
  for (int i = 1; i <= lua_gettop(lua); ++i)
    bytes += lua_type(lua, i) == LUA_TSTRING ? lua_objlen(lua, i) : 0;
  if (bytes > script.memory_bytes_max()) {
    script.stop(script_watch::cause::memory);
    script.raise(lua);
  }
}

int raise_script_error(lua_State* lua, const char* text) {
  push_script_error(lua, text);
  return lua_error(lua);
}

/// Leaves the reply on top. @returns whether it is an error.
bool run_command(lua_State* lua) {
  if (const auto* fault = fault_in_arguments(lua)) {
    push_script_error(lua, fault);
    return true;
  }
  check_arguments_size(lua);
  auto& script = script_context::of(lua);
  script.attempt([&] {
    commands::discard_reply(script.keys->meter(), script.answer);
    script.answer = script.keys->run(take_arguments(lua));
    script.hold(script.keys->bytes());
  });
  if (!script.has_room(0) || !script.has_time())
    script.raise(lua);
  lua_settop(lua, 0);
  push_reply(lua, script.answer, script.resp3);
  return script.answer.what == commands::reply::kind::error;
}

int redis_call(lua_State* lua) { return run_command(lua) ? lua_error(lua) : 1; }

int redis_pcall(lua_State* lua) {
  run_command(lua);
  return 1;
}

int redis_error_reply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    push_script_error(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  const auto* text = lua_tostring(lua, 1);
  push_script_error(lua, text + (*text == '-' ? 1 : 0));
  return 1;
}

int redis_status_reply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    push_script_error(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1)
    return raise_script_error(lua, "ERR wrong number of arguments");
  size_t size = 0;
  const auto* text = lua_tolstring(lua, 1, &size);
  decltype(sha1_of({})) digest{};
  run_unpaused(size, [&] { digest = sha1_of({text, size}); });
  lua_pushstring(lua, digest.data());
  check_time(lua);
  return 1;
}

int redis_log(lua_State* lua) {
  auto count = lua_gettop(lua);
  auto level = lua_isnumber(lua, 1) != 0 ? lua_tonumber(lua, 1) : -1;
  const auto* fault = count < 2                      ? "ERR redis.log() requires two arguments or more."
                      : lua_isnumber(lua, 1) == 0    ? "ERR First argument must be a number (log level)."
                      : !(level >= 0 && level < 4.0) ? "ERR Invalid debug level."
                                                     : nullptr;
  if (fault != nullptr)
    return raise_script_error(lua, fault);
  luaL_Buffer line;
  luaL_buffinit(lua, &line);
  for (int i = 2; i <= count; ++i)
    if (lua_isstring(lua, i) != 0) {
      if (i > 2)
        luaL_addchar(&line, ' ');
      lua_pushvalue(lua, i);
      luaL_addvalue(&line);
    }
  luaL_pushresult(&line);
  auto& script = script_context::of(lua);
  script.attempt([&] {
    if (script.log)
      script.log(static_cast<int>(level), {lua_tostring(lua, -1), lua_objlen(lua, -1)});
  });
  return script.stopped() ? script.raise(lua) : 0;
}

/// Changes are always replicated, and never commands.
int redis_replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

/// All changes are replicated, whatever it is told.
int redis_set_repl(lua_State* /*lua*/) { return 0; }

int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1)
    return raise_script_error(lua, "ERR redis.setresp() requires one argument.");
  auto version = lua_tonumber(lua, 1);
  if (!(version >= 2 && version < 4))
    return raise_script_error(lua, "ERR RESP version must be 2 or 3.");
  script_context::of(lua).resp3 = version >= 3;
  return 0;
}

int redis_acl_check_cmd(lua_State* lua) {
  if (const auto* fault = fault_in_arguments(lua))
    return raise_script_error(lua, fault);
  check_arguments_size(lua);
  auto& script = script_context::of(lua);
  std::optional<bool> permitted;
  script.attempt([&] { permitted = script.keys->permits(take_arguments(lua)); });
  check_time(lua);
  if (!permitted)
    return raise_script_error(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(lua, *permitted ? 1 : 0);
  return 1;
}

} // namespace

void add_redis_library(lua_State* lua) {
  constexpr luaL_Reg functions[] = {{"call", redis_call},
                                    {"pcall", redis_pcall},
                                    {"error_reply", redis_error_reply},
                                    {"status_reply", redis_status_reply},
                                    {"sha1hex", redis_sha1hex},
                                    {"log", redis_log},
                                    {"replicate_commands", redis_replicate_commands},
                                    {"set_repl", redis_set_repl},
                                    {"setresp", redis_setresp},
                                    {"acl_check_cmd", redis_acl_check_cmd},
                                    {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_register(lua, nullptr, functions);
  constexpr std::pair<const char*, int> numbers[] = {
      {"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
      {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
      {"REPL_NONE", 0},  {"REPL_AOF", 1},
      {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
      {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", commands::redis_version_number}};
  for (const auto& [name, number] : numbers) {
    lua_pushinteger(lua, number);
    lua_setfield(lua, -2, name);
  }
  lua_pushliteral(lua, "crema");
  lua_setfield(lua, -2, "SERVER_NAME");
  lua_pushstring(lua, commands::redis_version);
  lua_setfield(lua, -2, "REDIS_VERSION");
  lua_setfield(lua, -2, "redis");
}

} // namespace crema
