#pragma once

#include <functional>
#include <string>

namespace crema::gateway {

namespace resp {
class environment;
}

/// @returns a function for any thread that adds what only the gateway knows to the JSON of the node's status: the last
/// backup, the recent failures, what holds up clients, the end of the certificate, and the verdict. An empty text
/// stays empty.
std::function<std::string(std::string)> status_completer(resp::environment& env);

} // namespace crema::gateway
