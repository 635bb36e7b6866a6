#include "commands/scripting/script_interpreter.hpp"

#include "commands/scripting/script_libraries.hpp"
#include "commands/scripting/script_registration.hpp"
#include "commands/scripting/script_values.hpp"

#include <algorithm>
#include <new>
#include <utility>

namespace crema {

using commands::arguments;
using commands::reply;

namespace {

constexpr size_t compiled_max = 1000;
constexpr size_t compiled_bytes_max = size_t{2} << 20; // Half of it for all libraries.
constexpr size_t idle_bytes_max = size_t{32} << 20;    // What one script leaves behind is not kept for the next.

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

void push_list(lua_State* lua, arguments::const_iterator begin, arguments::const_iterator end) {
  lua_createtable(lua, static_cast<int>(end - begin), 0);
  for (auto x = begin; x != end; ++x) {
    lua_pushlstring(lua, x->data(), x->size());
    lua_rawseti(lua, -2, static_cast<int>(x - begin + 1));
  }
}

std::string text_of_field(lua_State* lua, const char* name) {
  lua_getfield(lua, -1, name);
  const auto* text = lua_tostring(lua, -1);
  std::string result = text != nullptr ? text : "";
  lua_pop(lua, 1);
  return result;
}

} // namespace

script_interpreter::script_interpreter(const script_limits& limits, const script_log& log, bool runs_code)
    : limits_(limits), context_(limits, log),
      lua_(lua_newstate(script_watch::allocate, static_cast<script_watch*>(&context_)), lua_close) {
  if (!lua_)
    throw std::bad_alloc{};
  lua_gc(lua_.get(), LUA_GCSETSTEPMUL, 0); // All garbage at once: large strings outgrow a collection in small steps.
  if (runs_code)
    open_script_libraries(lua_.get());
  lua_settop(lua_.get(), 0);
  lua_pushcfunction(lua_.get(), describe_error); // It stays at index 1.
}

reply script_interpreter::run(const arguments& args, size_t begin, size_t keys_count, const std::string& function,
                              script_keys& keys, bool runs_inline) {
  auto* lua = lua_.get();
  auto is_function = !function.empty();
  auto pushed =
      is_function ? push_registered_functions(args[1], runs_inline) : push_script(args[1], begin, runs_inline);
  if (!pushed)
    return reply::error(std::move(pushed.error().text));
  auto flags = is_function ? select_function(lua, function) : 0;
  if (!flags)
    return reply::error("ERR Function not found");
  if ((*flags & commands::allow_oom_bit) != 0)
    keys.allow_oom();
  if ((is_function || begin > 0) && keys.is_over_budget())
    return reply::error(commands::over_budget_error);
  auto first = args.begin() + 3;
  auto middle = first + static_cast<std::ptrdiff_t>(keys_count);
  push_list(lua, first, middle);
  push_list(lua, middle, args.end());
  if (is_function) // It gets the lists as arguments, and must not see those of an earlier script.
    lua_settop(lua, lua_gettop(lua) + 2);
  set_script_global(lua, "ARGV");
  set_script_global(lua, "KEYS");
  context_.keys = &keys;
  context_.random = (keys.goes_on() != nullptr ? keys.draw_seed() : seeds_()) >> 16; // Of 48 bits.
  context_.also_ask(keys.goes_on());
  context_.resp3 = false;
  if (!call(is_function ? 2 : 0, runs_inline) && !context_.stopped())
    return error_of(is_function ? function : sha1_of(args[1]).data());
  if (!context_.stopped())
    if (auto result = to_reply(lua, limits_.memory_bytes_max, context_.resp3, keys.meter()))
      return std::move(*result);
  context_.stop(script_watch::cause::memory); // Unless there is another cause.
  return reply::error(context_.verdict());
}

std::string script_interpreter::fault_of(const std::string& script, size_t begin, bool runs_inline) {
  auto pushed = push_script(script, begin, runs_inline);
  return pushed ? "" : pushed.error().text;
}

result<std::vector<commands::library_function>> script_interpreter::functions_of(const std::string& code) {
  CREMA_CHECK(push_registered_functions(code, false));
  return registered_functions(lua_.get());
}

void script_interpreter::recover() {
  context_.failure = nullptr;
  context_.forget_stop();
}

void script_interpreter::reset_library(const std::string& code, std::optional<std::pair<uint64_t, uint64_t>> stamp) {
  if (std::exchange(stamps_[code], stamp) == stamp && stamp)
    return;
  if (auto registered = functions_.extract(code))
    luaL_unref(lua_.get(), LUA_REGISTRYINDEX, registered.mapped());
}

bool script_interpreter::worn() const {
  return context_.worn || context_.stopped() || context_.heap_bytes() > idle_bytes_max ||
         scripts_.size() + libraries_.size() > compiled_max || compiled_bytes_ > compiled_bytes_max;
}

result<void> script_interpreter::push_script(const std::string& script, size_t begin, bool runs_inline) {
  if (push_known(scripts_, script))
    return {};
  CREMA_CHECK(compile(std::string_view{script}.substr(begin), "@user_script",
                      "ERR Error compiling script (new function): ", runs_inline));
  remember(scripts_, script);
  compiled_bytes_ += script.size();
  return {};
}

result<void> script_interpreter::push_registered_functions(const std::string& code, bool runs_inline) {
  auto* lua = lua_.get();
  if (push_known(functions_, code))
    return {};
  if (!push_known(libraries_, code)) {
    CREMA_CHECK(compile(std::string_view{code}.substr(std::min(code.find('\n'), code.size())), "@user_function",
                        "ERR Error compiling function: ", runs_inline));
    remember(libraries_, code);
    compiled_bytes_ += code.size();
  }
  begin_registration(lua);
  auto has_run = call(0, runs_inline);
  end_registration(lua);
  if (context_.stopped())
    return fail(context_.verdict());
  if (!has_run)
    return fail(in_one_line("ERR Error registering functions: " +
                            (lua_istable(lua, -1) ? text_of_field(lua, "err") : "ERR unknown error")));
  lua_pop(lua, 1);
  remember(functions_, code);
  return {};
}

bool script_interpreter::push_known(const references& known, const std::string& text) {
  auto* lua = lua_.get();
  lua_settop(lua, 1);
  auto found = known.find(text);
  if (found != known.end())
    lua_rawgeti(lua, LUA_REGISTRYINDEX, found->second);
  return found != known.end();
}

void script_interpreter::remember(references& known, const std::string& text) {
  lua_pushvalue(lua_.get(), -1);
  known.emplace(text, luaL_ref(lua_.get(), LUA_REGISTRYINDEX));
}

result<void> script_interpreter::compile(std::string_view source, const char* name, const char* error_prefix,
                                         bool runs_inline) {
  auto* lua = lua_.get();
  lua_pushstring(lua, name); // On the stack, as the compiler does not keep it.
  context_.begin(lua, runs_inline);
  auto status = load_source(lua, source, lua_tostring(lua, -1));
  context_.end(lua);
  lua_remove(lua, -2);
  if (status == 0)
    return {};
  return fail(context_.stopped() ? context_.verdict() : in_one_line(std::string{error_prefix} + lua_tostring(lua, -1)));
}

bool script_interpreter::call(int arguments_count, bool runs_inline) {
  auto* lua = lua_.get();
  context_.begin(lua, runs_inline);
  auto status = lua_pcall(lua, arguments_count, 1, 1);
  context_.end(lua);
  if (context_.failure)
    std::rethrow_exception(context_.failure);
  return status == 0;
}

reply script_interpreter::error_of(const std::string& name) {
  auto* lua = lua_.get();
  if (!lua_istable(lua, -1)) {
    const auto* text = lua_tostring(lua, -1);
    return reply::error("ERR Error running script " + name + ", " + (text != nullptr ? text : "execution failure"));
  }
  auto error = text_of_field(lua, "err");
  auto where = text_of_field(lua, "where");
  if (error.empty())
    error = "ERR unknown error";
  return reply::error(in_one_line(where.empty() ? error : error + " script: " + name + ", on " + where + "."));
}

} // namespace crema
