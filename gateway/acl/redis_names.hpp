// Names that are valid in the ACL rules of Redis 6 to 8 and Valkey 7 to 9, although crema may not have what they name.
// They tell a pasted rule from a typing mistake. All names are in lower case.
#pragma once

#include <string_view>

namespace crema::gateway::acl {

/// True for a command or "command|subcommand" of the server that crema lacks, or that its release 0.2.0 lacks.
bool is_later_or_lacking(std::string_view name);
/// Also true for the commands and "@categories" of the common modules, and for "debug|anything".
bool is_name_in_redis(std::string_view name);

} // namespace crema::gateway::acl
