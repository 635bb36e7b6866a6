// Notes the keys that a tracking client reads. Those of a command are noted before the request leaves the thread, so a
// change that races with the read is announced to the client in any case. Those of a script come with its reply.
#pragma once

#include "gateway/dispatch/requester.hpp"

#include <map>

namespace crema::gateway::resp {

class reply_scan;

/// The scripts of one request whose reads are tracked.
struct tracked_scripts {
  uint64_t sent_at = 0; ///< From request_port::mark_changes().
  /// By position in the request. The declared keys count as read if the primary does not report the reads.
  std::map<size_t, std::vector<std::string>> declared;
};

/// Call it after each command of a client that tracks keys.
void track_command(const call& c);
tracked_scripts track_transaction(const call& c, const protocol::strong::queued_commands& queued);
tracked_scripts track_script(const call& c);
/// Call it before the reply is written. @param scan null if the reply has no reports.
void end_script_reads(const completion& done, const tracked_scripts& scripts, const reply_scan* scan);

} // namespace crema::gateway::resp
