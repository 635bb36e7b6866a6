// Redis' replies as values of Lua, and back.
#pragma once

#include "commands/reply.hpp"

#include <lua5.1/lua.hpp>

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace crema {

/// Raises an error if there is no memory.
void push_reply(lua_State* lua, const commands::reply& x, bool resp3);
/// {err = text}; a text of one word gets the code ERR. Raises an error if there is no memory.
void push_script_error(lua_State* lua, const char* text);

/// What the value on top of the stack means to a client. Raises no error while nothing is limited.
/// The meter may throw, so this must not be called from within Lua.
/// @returns nothing if it takes more than `bytes_max`.
std::optional<commands::reply> to_reply(lua_State* lua, size_t bytes_max, bool resp3, work_meter& meter);

/// For the line of an error: without ends of lines.
std::string in_one_line(std::string text);
/// In hexadecimal digits, with a zero at the end.
std::array<char, 41> sha1_of(std::string_view text);

} // namespace crema
