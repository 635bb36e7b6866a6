// The route of buckets with "conflict": "crdt". Reads run here, on the part of each key that a quorum returned. SET and
// DEL are the usual requests. Other writes and transactions go to the coordinator (protocol/convergent/write.hpp).
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// @param encoded a command or a transaction on `key`, as for a strong bucket. The reply has that form too.
client_request convergent_request(const protocol::bucket& bucket, std::string_view key, std::string encoded);

} // namespace crema::gateway::resp
