// KV.CHANGES (docs/reference/changes.md).
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

result<void> run_kv_changes(call& c);

} // namespace crema::gateway::resp
