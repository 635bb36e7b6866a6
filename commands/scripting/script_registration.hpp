// While its code runs, a library sees only a few fields of `redis`, above all register_function. Afterwards its
// functions see the same globals as scripts.
#pragma once

#include "base/result.hpp"
#include "commands/function_library.hpp"

#include <lua5.1/lua.hpp>

namespace crema {

/// Gives the compiled library on top its own globals, and puts below it the table that register_function fills.
void begin_registration(lua_State* lua);
/// Call it after the library has run, whether it failed or not.
void end_registration(lua_State* lua);

// These two read the filled table, which is on top. They raise no error while nothing is limited.
/// Replaces the table by the function of this name, in any case of letters. @returns its flags; nothing: there is none.
std::optional<uint64_t> select_function(lua_State* lua, const std::string& name);
/// Sorted by name.
result<std::vector<commands::library_function>> registered_functions(lua_State* lua);

} // namespace crema
