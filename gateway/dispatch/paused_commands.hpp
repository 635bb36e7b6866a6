// Which commands CLIENT PAUSE holds back.
#pragma once

#include "gateway/client/client_state.hpp"

namespace crema::gateway::resp {

/// @pre mode is not none, and the arity is right.
bool is_held_by_pause(pause_mode mode, const client_state& client, const command& spec, const argument_views& args);

} // namespace crema::gateway::resp
