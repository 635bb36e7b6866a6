// Passes the requests of connections that are not about one key to the node.
#pragma once

#include "gateway/client/request_port.hpp"
#include "gateway/context/environment.hpp"

#include <functional>

namespace crema::gateway::resp {

/// `answer` is called once, from any thread, perhaps after the gateway has stopped. @pre It is no delay_request or
/// blocking_request.
void ask_node(environment& env, client_backend& backend, node_request request,
              std::function<void(client_reply)> answer);

/// Blocks briefly for the counts of keys, and leaves their section out if they come too late. Thread-safe.
std::string info_for_script(environment& env, const argument_views& args);

} // namespace crema::gateway::resp
