// The KV commands on data: siblings, contexts, versions, snapshots and sessions.
#pragma once

#include "gateway/client/route.hpp"
#include "gateway/dispatch/call.hpp"

#include <functional>

namespace crema::gateway::resp {

/// Parses the value of R, W, PR or PW. Fails if an eventual or causal bucket cannot have that quorum.
result<protocol::quorum_level> parse_level(const protocol::bucket& bucket, const quorum_choice::option& which,
                                           std::string_view text);

/// `string` is the value of a string, and the metadata of a collection.
enum class read_extent : uint8_t { metadata, string, everything };

/// Reads a key in a bucket of any mode. `write` is called only if the key exists; otherwise the reply is null.
result<void> read_key(call& c, std::string_view key, read_extent extent,
                      std::function<void(writer&, const key_result&)> write);

} // namespace crema::gateway::resp
