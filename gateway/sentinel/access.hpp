// The commands of the Sentinel port, and those that Sentinel clients may send without a password.
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// False if the client is on the Sentinel port, and a Sentinel does not know the command.
bool is_known_to(const client_info& client, const command& spec);
/// Fails for a command that would affect only a Sentinel in Redis, but would reach the applications here.
/// @pre The client is on the Sentinel port.
result<void> check_on_sentinel_port(const call& c);
/// True for the commands, other than SENTINEL, that libraries send to a Sentinel without a password. None of them
/// reaches data or the messages of applications.
bool is_open_to_sentinel_clients(const call& c);

} // namespace crema::gateway::resp
