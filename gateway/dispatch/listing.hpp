// Commands that go through all keys of a bucket, one page at a time.
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// Runs a data command whose handler is a listing parser.
result<void> list_keys(call& c);
void run_scan(call& c, key_scan scan);

} // namespace crema::gateway::resp
