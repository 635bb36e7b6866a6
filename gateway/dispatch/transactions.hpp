// MULTI, the commands queued behind it, and WATCH. Clients send a transaction in one go, so they learn that a part of
// it was rejected only when the rest has arrived as well. Nothing of it may run then.
#pragma once

#include "gateway/dispatch/call.hpp"

#include <string>

namespace crema::gateway::resp {

/// Queues a command that follows MULTI, or writes why it cannot be queued.
void queue_for_exec(call& c);
/// Queues a command that this node runs after the primary has committed the others.
/// @param error not empty: the command does not run, and this is its reply.
result<void> queue_locally(call& c, std::string error = {});
/// A command was answered with an error. A transaction must not run without it, nor without a WATCH that preceded it.
/// @param spec null if the command is unknown. @param was_run its handler gave the error.
void note_rejected(client_state& client, const command* spec, bool was_run);

} // namespace crema::gateway::resp
