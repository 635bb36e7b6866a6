// MONITOR shows an operator the commands that this node receives.
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

/// Omits admin commands, as Redis does, and those with passwords.
void show_to_monitors(const call& c);

} // namespace crema::gateway::resp
