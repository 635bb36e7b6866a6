// The release of Redis that crema reports, and the commands that older members of a cluster lack.
#pragma once

#include "commands/spec.hpp"

namespace crema::commands {

constexpr const char* redis_version = "7.4.0";
constexpr int redis_version_number = 0x070400;

/// Nodes below message version 29 have the data commands of Redis 7.0.
inline bool is_newer_than_redis_7_0(const command_spec& command) {
  return command.since > "7.0.0" || command.name == "kv.dump";
}
/// Fails, and asks for the upgrade, if such a node lacks the data command or one of the given options.
/// @pre The arity is right.
result<void> check_known_to_redis_7_0(const command_spec& command, const argument_views& args,
                                      const std::string& older_members = {});

} // namespace crema::commands
