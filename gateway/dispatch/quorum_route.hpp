// What the route of crdt buckets shares with those of other eventual and causal buckets.
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// Runs a read-only command on what quorums return for its keys. @pre It has a key.
/// @param selection in a crdt bucket, the part of each key to read (protocol/convergent/read.hpp).
result<void> quorum_read(call& c, std::string selection = {});

/// The position of the key among the arguments, if the call has exactly one key. Otherwise 0.
size_t position_of_only_key(const call& c);

/// True if a read has found a collection, which only crdt buckets hold.
inline bool holds_collection(const client_reply& reply) {
  return !reply.values.empty() && reply.values.front().type != 0;
}

} // namespace crema::gateway::resp
