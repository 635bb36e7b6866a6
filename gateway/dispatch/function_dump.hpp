// The payload of FUNCTION DUMP and RESTORE, as in Redis: for each library the byte 245 and its code as an RDB string,
// then the RDB version in two bytes and a CRC-64 of all that. Backups contain it.
#pragma once

#include "base/result.hpp"
#include "commands/function_library.hpp"

namespace crema::gateway::resp {

std::string dump_libraries(const std::vector<commands::function_library>& libraries);
/// @returns the code of each library.
result<std::vector<std::string>> read_library_dump(std::string_view payload);

} // namespace crema::gateway::resp
