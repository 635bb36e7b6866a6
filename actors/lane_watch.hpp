// Notices a lane or a replica that has stopped handling messages, so that GET /live can fail.
#pragma once

#include "actors/interfaces.hpp"

#include <functional>
#include <string>

namespace crema {

/// Asks the coordinators and replicas for their counters at intervals, for as long as they live.
/// @param tell gets the one that does not answer, in words, or an empty text once all have answered.
void watch_lanes(caf::actor_system& system, const node_children& children, std::function<void(std::string)> tell);

} // namespace crema
