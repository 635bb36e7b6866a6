// Clients for Redis Cluster send FUNCTION LOAD, DELETE and RESTORE to every master, because each master of Redis has
// its own libraries. Here the first copy changes the whole cluster, and the others would fail with "already exists" or
// "not found". So a change leaves a receipt among the settings, and each other master honours that receipt once.
#pragma once

#include "gateway/dispatch/settings_edit.hpp"

namespace crema::gateway::resp {

/// Wraps an edit that fails when it is repeated. Plain clients keep getting that failure.
/// @param lenient the same edit without that failure. A receipt counts only while this would change nothing.
settings_edit once_per_master(const call& c, settings_edit apply, settings_edit lenient);

} // namespace crema::gateway::resp
