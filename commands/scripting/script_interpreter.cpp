#include "commands/scripting/script_interpreter.hpp"

#include "commands/scripting/script_libraries.hpp"
#include "commands/scripting/script_values.hpp"

#include <new>
#include <utility>

namespace crema {

using commands::arguments;
using commands::reply;

namespace {

constexpr size_t compiled_max = 1000;
constexpr size_t compiled_bytes_max = size_t{1} << 20;
constexpr size_t idle_bytes_max = size_t{32} << 20; // What one script leaves behind is not kept for the next.

/// Where an error was raised: in the function that did, or in its caller if it is not written in Lua.
int describe_error(lua_State* lua) {
  lua_settop(lua, 1);
  lua_createtable(lua, 0, 3);
  if (lua_istable(lua, 1)) {
    lua_getfield(lua, 1, "err");
  } else {
    lua_getglobal(lua, "tostring");
    lua_pushvalue(lua, 1);
    lua_call(lua, 1, 1);
    lua_pushfstring(lua, "ERR %s", lua_tostring(lua, -1));
    lua_remove(lua, -2);
  }
  lua_setfield(lua, 2, "err");
  lua_Debug where{};
  for (int level = 1; level <= 2 && lua_getstack(lua, level, &where) != 0; ++level) {
    lua_getinfo(lua, "Sl", &where);
    if (level == 1 && *where.what == 'C')
      continue;
    lua_pushfstring(lua, "%s:%d", where.source, where.currentline);
    lua_setfield(lua, 2, "where");
    break;
  }
  return 1;
}

void set_list(lua_State* lua, const char* name, arguments::const_iterator begin, arguments::const_iterator end) {
  lua_createtable(lua, static_cast<int>(end - begin), 0);
  for (auto x = begin; x != end; ++x) {
    lua_pushlstring(lua, x->data(), x->size());
    lua_rawseti(lua, -2, static_cast<int>(x - begin + 1));
  }
  set_script_global(lua, name);
}

std::string text_of_field(lua_State* lua, const char* name) {
  lua_getfield(lua, -1, name);
  const auto* text = lua_tostring(lua, -1);
  std::string result = text != nullptr ? text : "";
  lua_pop(lua, 1);
  return result;
}

} // namespace

script_interpreter::script_interpreter(const script_limits& limits, const script_log& log)
    : limits_(limits), context_(limits, log),
      lua_(lua_newstate(script_watch::allocate, static_cast<script_watch*>(&context_)), lua_close) {
  if (!lua_)
    throw std::bad_alloc{};
  lua_gc(lua_.get(), LUA_GCSETSTEPMUL, 0); // All garbage at once: large strings outgrow a collection in small steps.
  open_script_libraries(lua_.get());
}

reply script_interpreter::run(const arguments& args, size_t begin, size_t keys_count, script_keys& keys,
                              bool in_passing) {
  auto* lua = lua_.get();
  lua_settop(lua, 0);
  lua_pushcfunction(lua, describe_error);
  if (auto fault = fault_of(args[1], begin, in_passing); !fault.empty())
    return reply::error(std::move(fault));
  auto first = args.begin() + 3;
  auto middle = first + static_cast<std::ptrdiff_t>(keys_count);
  set_list(lua, "KEYS", first, middle);
  set_list(lua, "ARGV", middle, args.end());
  context_.keys = &keys;
  context_.random = seeds_() >> 16; // Of 48 bits.
  context_.begin(lua, in_passing);
  auto status = lua_pcall(lua, 0, 1, 1);
  context_.end(lua);
  if (context_.failure)
    std::rethrow_exception(context_.failure);
  if (!context_.stopped() && status != 0)
    return error_of(args[1]);
  if (!context_.stopped())
    if (auto result = to_reply(lua, limits_.memory_bytes_max))
      return std::move(*result);
  context_.stop(script_watch::cause::memory); // Unless there is another cause.
  return reply::error(context_.verdict());
}

std::string script_interpreter::fault_of(const std::string& script, size_t begin, bool in_passing) {
  if (compile(script, begin, in_passing))
    return {};
  if (context_.stopped())
    return context_.verdict();
  return in_one_line(std::string{"ERR Error compiling script (new function): "} + lua_tostring(lua_.get(), -1));
}

bool script_interpreter::worn() const {
  return context_.worn || context_.stopped() || context_.heap_bytes() > idle_bytes_max ||
         compiled_.size() > compiled_max || compiled_bytes_ > compiled_bytes_max;
}

bool script_interpreter::compile(const std::string& script, size_t begin, bool in_passing) {
  auto* lua = lua_.get();
  auto known = compiled_.find(script);
  if (known != compiled_.end()) {
    lua_rawgeti(lua, LUA_REGISTRYINDEX, known->second);
    return true;
  }
  lua_pushliteral(lua, "@user_script"); // On the stack, as the compiler does not keep it.
  context_.begin(lua, in_passing);
  auto status = load_source(lua, std::string_view{script}.substr(begin), lua_tostring(lua, -1));
  context_.end(lua);
  lua_remove(lua, -2);
  if (status != 0)
    return false;
  lua_pushvalue(lua, -1);
  compiled_.emplace(script, luaL_ref(lua, LUA_REGISTRYINDEX));
  compiled_bytes_ += script.size();
  return true;
}

reply script_interpreter::error_of(const std::string& script) {
  auto* lua = lua_.get();
  std::string sha = sha1_of(script).data();
  if (!lua_istable(lua, -1)) {
    const auto* text = lua_tostring(lua, -1);
    return reply::error("ERR Error running script " + sha + ", " + (text != nullptr ? text : "execution failure"));
  }
  auto error = text_of_field(lua, "err");
  auto where = text_of_field(lua, "where");
  if (error.empty())
    error = "ERR unknown error";
  return reply::error(in_one_line(where.empty() ? error : error + " script: " + sha + ", on " + where + "."));
}

} // namespace crema
