// Commands that go through all keys of a bucket, one page at a time.
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// Runs a data command whose handler is a listing parser.
result<void> list_keys(call& c);
/// @param further scans of other buckets of the same mode, which run afterwards. Only the last scan writes a reply.
void run_scan(call& c, key_scan scan, std::vector<key_scan> further = {});

} // namespace crema::gateway::resp
