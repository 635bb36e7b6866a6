// The libraries of FUNCTION LOAD among the settings of the ring. The encoding is persisted with the ring.
//
//   library/NAME    the functions with their descriptions and flags, then the code
//   function/name   the name of its library. The entry makes two loads of the same function name conflict.
#pragma once

#include "base/result.hpp"
#include "commands/function_library.hpp"
#include "protocol/ring/ring_settings.hpp"

namespace crema::gateway::resp {

using protocol::ring_settings;
using protocol::settings_draft;

/// What FCALL needs. The views point into the settings.
struct callable_function {
  std::string_view name, code;
  bool writes = true;
};
/// @param name in any case of letters.
std::optional<callable_function> find_function(const ring_settings& settings, std::string_view name);
/// Sorted by name.
std::vector<commands::function_library> stored_libraries(const ring_settings& settings);

/// Fails if another library has one of its functions; the settings are then changed in part.
/// @pre No library has this name.
result<void> add_library(settings_draft& settings, const commands::function_library& library);
/// @returns false if there is no such library.
bool remove_library(settings_draft& settings, const std::string& name);

} // namespace crema::gateway::resp
