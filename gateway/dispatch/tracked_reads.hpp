// Notes the keys that a tracking client reads. They are noted before the request leaves the thread, so a change that
// races with the read is announced to the client in any case.
#pragma once

#include "gateway/dispatch/requester.hpp"

namespace crema::gateway::resp {

/// The keys that a script has added to those of its client.
struct script_reads {
  std::vector<std::string> added;
  uint64_t reads = 0; ///< client_state::tracked_reads after them.
};

/// Call it after each command of a client that tracks keys.
void track_command(const call& c);
void track_transaction(const call& c, const std::vector<commands::arguments>& queued);
/// As in Redis, a script that reads anything counts as a read of the keys that it declares.
script_reads track_script(const call& c);
/// Takes the keys back if the answer of the script says that it has read nothing.
void end_script_reads(const completion& done, const commands::reply& answer, const script_reads& noted);

} // namespace crema::gateway::resp
