#pragma once

#include <functional>
#include <string>

namespace crema::gateway {

namespace resp {
class environment;
}

/// This node's local warnings as a JSON object: maxclients, certificate expiry and slow peers. Every member adds them
/// to this node's row in its status.
std::string own_troubles(const resp::environment& env);

/// @returns a function for any thread that adds what only the gateway knows to the JSON of the node's status: the last
/// backup, the recent failures, what holds up clients, the members' own troubles, and the verdict. An empty text
/// stays empty.
std::function<std::string(std::string)> status_completer(resp::environment& env);

} // namespace crema::gateway
