// Commands that go through all keys of a bucket, one page at a time.
#pragma once

#include "gateway/context/key_scan.hpp"
#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// Runs a data command whose handler is a listing parser.
result<void> list_keys(call& c);
/// KV.SCAN.
result<void> scan_all_owners(call& c);
/// Sets a scan's R or PR from a client's text. @param name "r" or "pr".
result<void> choose_read_quorum(key_scan& scan, const protocol::bucket& bucket, std::string_view name,
                                std::string_view text);
void run_scan(call& c, key_scan scan);
/// The cursor with which the scan goes on at any node. 0: it is at the end, or at the very beginning.
uint64_t issue_cursor(environment& env, const key_scan& scan);

/// True if one of the dbs of `crema serve` is selected. FLUSHALL then empties all of them, and otherwise one bucket.
bool is_in_served_db(const call& c);
/// The completion of EXEC for a transaction with these commands. After a committed FLUSHALL it empties the other dbs,
/// and only then calls `complete`. Fails if the user may not empty them.
result<completion_fn> with_flushall(call& c, const protocol::strong::queued_commands& queued, completion_fn complete);

} // namespace crema::gateway::resp
