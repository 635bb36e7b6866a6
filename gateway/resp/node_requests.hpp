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

} // namespace crema::gateway::resp
