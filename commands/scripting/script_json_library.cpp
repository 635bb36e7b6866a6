// cjson, of which not everything is as safe as scripts need it: it takes memory that Lua does not count, loses some if
// Lua refuses memory while it decodes, and writes a table as often as it is found in others.
#include "commands/scripting/script_context.hpp"
#include "commands/scripting/script_libraries.hpp"

extern "C" {
#include <lua5.1/lua-cjson.h>
}

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace crema {

namespace {

constexpr size_t buffer_bytes_max = size_t{1} << 20; // It keeps its buffer; a larger one goes with the interpreter.
constexpr auto registered_sparse_options = "cjson.encode_sparse_array";

/// An upper bound of the text that cjson writes for a value. Each value counts as much as the longest number, which
/// also bounds the time.
class json_measure {
public:
  json_measure(lua_State* lua, size_t bytes_max) : lua_(lua), bytes_max_(static_cast<double>(bytes_max)) {
    lua_getfield(lua, LUA_REGISTRYINDEX, registered_sparse_options);
    lua_call(lua, 0, 3);
    sparse_ratio_ = lua_tonumber(lua, -2);
    sparse_safe_ = lua_tonumber(lua, -1);
    lua_pop(lua, 3);
  }
  size_t bytes() const { return static_cast<size_t>(bytes_); }

  /// Adds the value on top. @returns false, with more on the stack, if that is too much.
  bool add() {
    constexpr double number_bytes = 24;
    check_time_at(lua_, values_++);
    bytes_ += number_bytes;
    if (lua_type(lua_, -1) == LUA_TSTRING)
      add_string({lua_tostring(lua_, -1), lua_objlen(lua_, -1)});
    auto has_members = lua_istable(lua_, -1) && lua_checkstack(lua_, 4) != 0; // Else cjson says that it is too deep.
    return bytes_ <= bytes_max_ && (!has_members || add_members());
  }

private:
  void add_string(std::string_view text) {
    size_t bytes = 0;
    run_unpaused(text.size(), [&text, &bytes] {
      for (unsigned char c : text)
        bytes += c < ' ' || c == 0x7F ? 6 : c == '"' || c == '\\' || c == '/' ? 2 : 1;
    });
    bytes_ += static_cast<double>(bytes);
  }

  bool add_members() {
    constexpr double hole_bytes = 5; // null,
    double members = 0, highest = 0;
    if (script_context::of(lua_).heap_bytes() > buffer_bytes_max) // A table may be large although it is empty.
      check_time(lua_);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; ++members) {
      if (!add())
        return false;
      lua_pop(lua_, 1);
      if (lua_type(lua_, -1) == LUA_TNUMBER)
        highest = std::max(highest, lua_tonumber(lua_, -1));
      else if (lua_type(lua_, -1) == LUA_TSTRING)
        add_string({lua_tostring(lua_, -1), lua_objlen(lua_, -1)});
    }
    if (sparse_ratio_ > 0) // A table that is sparser is refused, or written as an object.
      highest = std::min(highest, std::max(members * sparse_ratio_, sparse_safe_));
    bytes_ += std::max(highest - members, 0.0) * hole_bytes;
    return bytes_ <= bytes_max_;
  }

  lua_State* lua_;
  double bytes_ = 0, bytes_max_;
  size_t values_ = 0;
  double sparse_ratio_ = 0, sparse_safe_ = 0;
};

void collect_garbage_for(lua_State* lua, size_t bytes) {
  if (bytes > script_context::of(lua).room())
    lua_gc(lua, LUA_GCCOLLECT, 0);
}

/// Calls the guarded function of cjson so that it always gets to free its buffers.
/// @param text what it parses, if anything. A stopped script's interpreter is discarded, so it may be overwritten.
/// @param encoded_bytes what it writes, at most. Encoding allocates nothing from Lua, so it cannot be paused.
int call_cjson(lua_State* lua, std::string_view text, size_t encoded_bytes) {
  auto& script = script_context::of(lua);
  lua_pushvalue(lua, lua_upvalueindex(2));
  lua_pushvalue(lua, 1);
  script.begin_library_call(const_cast<char*>(text.data()), text.size());
  auto status = 0;
  run_unpaused(encoded_bytes, [lua, &status] { status = lua_pcall(lua, 1, 1, 0); });
  script.end_library_call();
  if (!script.has_time())
    return script.raise(lua);
  if (status == 0)
    return 1;
  luaL_where(lua, 1); // The line of the script, which cjson did not find as its caller.
  lua_insert(lua, -2);
  lua_concat(lua, 2);
  return lua_error(lua);
}

int encode_json(lua_State* lua) {
  if (lua_gettop(lua) != 1)
    return guarded(lua);
  auto& script = script_context::of(lua);
  json_measure text{lua, script.memory_bytes_max()};
  if (!text.add()) {
    script.stop(script_watch::cause::memory);
    return script.raise(lua);
  }
  script.worn = script.worn || text.bytes() > buffer_bytes_max;
  collect_garbage_for(lua, text.bytes());
  return call_cjson(lua, {}, text.bytes());
}

int decode_json(lua_State* lua) {
  constexpr size_t usual_growth = 16;
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING)
    return guarded(lua);
  collect_garbage_for(lua, lua_objlen(lua, 1) * usual_growth);
  return call_cjson(lua, {lua_tostring(lua, 1), lua_objlen(lua, 1)}, 0);
}

int set_json_option(lua_State* lua) {
  script_context::of(lua).worn = true;
  return guarded(lua);
}

} // namespace

void add_json_library(lua_State* lua) {
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  lua_getfield(lua, -1, "encode_sparse_array");
  lua_setfield(lua, LUA_REGISTRYINDEX, registered_sparse_options);
  guard_functions(lua, {"encode"}, encode_json);
  guard_functions(lua, {"decode"}, decode_json);
  guard_functions(lua,
                  {"encode_sparse_array", "encode_max_depth", "encode_number_precision", "encode_keep_buffer",
                   "encode_invalid_numbers", "decode_max_depth", "decode_invalid_numbers"},
                  set_json_option);
  lua_pushnil(lua); // It would make a library without guards.
  lua_setfield(lua, -2, "new");
  lua_setfield(lua, -2, "cjson");
}

} // namespace crema
