// Sends commands to the primaries of a strong bucket, which run them (protocol/modes/strong).
#pragma once

#include "gateway/dispatch/call.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/pipelines/lined_command.hpp"

namespace crema::gateway::resp {

/// @param key selects the primary; empty: any will do.
client_request primary_request(const protocol::bucket& bucket, std::string_view key, std::string encoded,
                               bool follower_read);
protocol::lined_command::scope batch_scope_of(const protocol::bucket& bucket);
/// Sends a command, or queues it after MULTI. Its keys are those of `c`.
/// @param args what the primary runs, which for a script differs from `c.args` in the first two.
/// @param script set if `args` has only its digest, which is not possible after MULTI.
result<void> send_to_primary(call& c, const argument_views& args, completion_fn complete,
                             std::shared_ptr<const std::string> script = {});
/// Takes the queued commands, and lines them up or sends them at once.
void send_transaction(call& c, transaction& multi, completion_fn complete);
/// Adds the size and the keys of the command to the transaction. Fails if it cannot run as one request.
result<void> add_to_transaction(call& c, const argument_views& args);
/// Fails during an upgrade, while requests cannot cross partitions.
result<void> check_crossing(const call& c);
result<void> check_request_size(const argument_views& args, size_t bytes_before = 0);

/// Decodes the reply of a primary. The result is an error reply if there is none.
commands::reply primary_reply(const client_reply& reply);
completion_fn write_primary_reply();

} // namespace crema::gateway::resp
