// What EXPLAIN tells, in the same words for all modes: where a key lives, and how a request for it went.
#pragma once

#include "actors/coordinator/operation.hpp"
#include "messages/local.hpp"

#include <memory>
#include <string>

namespace crema {

/// @param for_trace as in the explanation.
std::shared_ptr<const explanation> explain_place(const protocol::bucket& bucket, const std::string& key,
                                                 partition_id partition, request_mode& mode, bool for_trace = false);
/// With all that is known of its exchanges: more, if the client has asked for that.
std::shared_ptr<const explanation> explain_request(const operation& x, const node_env& env, protocol::monotonic now,
                                                   request_mode& mode);
/// Adds to the row of each node what anti-entropy knows of its vnode.
void explain_standings(const node_env& env, const vnode_standings& x, explanation& out);

} // namespace crema
