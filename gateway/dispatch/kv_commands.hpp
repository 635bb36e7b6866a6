// The KV commands on data: siblings, contexts, versions, snapshots and sessions.
#pragma once

#include "gateway/client/route.hpp"
#include "gateway/dispatch/call.hpp"

#include <functional>

namespace crema::gateway::resp {

/// Reads a key in a bucket of any mode. `write` is called only if the key exists; otherwise the reply is null.
result<void> read_key(call& c, std::string_view key, bool metadata_only,
                      std::function<void(writer&, const key_result&)> write);

} // namespace crema::gateway::resp
