// Stands at the peer port in front of the root actor: whoever connects can say hello or ask to join, and nothing else,
// and is known from its first welcome on. Sends away who is silent. A known peer may ask for links of lanes.
#pragma once

#include "actors/link/fast_path.hpp"
#include "actors/link/pending_peers.hpp"

#include <caf/all.hpp>

#include <memory>

namespace crema {

/// Ends with the root, for the same reason.
caf::actor spawn_peer_admission(caf::actor_system& system, caf::actor root, std::shared_ptr<pending_peers> pending,
                                env_ptr env, lane_loops lanes);

} // namespace crema
