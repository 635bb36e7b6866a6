// What the route of crdt buckets shares with those of other eventual and causal buckets.
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// Runs a read-only command on what quorums return for its keys. @pre It has a key.
/// @param selection in a crdt bucket, the part of each key to read (protocol/convergent/read.hpp).
result<void> quorum_read(call& c, std::string selection = {});

} // namespace crema::gateway::resp
