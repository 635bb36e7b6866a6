// The events that follow from a new ring.
#pragma once

#include "protocol/health/event.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::protocol {

/// Reports only the roles that `self` has gained, so that one member records each event.
std::vector<event> events_between(const ring& before, const ring& after, node_id self);

} // namespace crema::protocol
