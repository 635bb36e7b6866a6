// Records the destructive and administrative commands of clients as events. A command that was refused is left out. One
// that may have had an effect is recorded, even if it has failed or its client has left.
#pragma once

#include "gateway/dispatch/call.hpp"
#include "protocol/health/event.hpp"

namespace crema::gateway::resp {

/// Call it after the handler has succeeded. @param reply what the handler has written.
void record_action(const call& c, std::string_view reply);
/// The flushes among the commands of a transaction, each form once.
std::vector<protocol::event> flushes_in(const call& c, const protocol::strong::queued_commands& queued);
/// Records the event when the request that the command has started ends. @pre c.asked
void record_at_reply(const call& c, protocol::event x);
void record_script_flush(const client_state& client, const std::string& user, uint16_t db);

} // namespace crema::gateway::resp
