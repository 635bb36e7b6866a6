// Ends the deadlock of a removal on full disks: its copies need the space of the tombstones, which wait for the dead
// member because a cancelled removal lets it return. Expulsion makes the removal final before the copies are made.
//
// Invariant: a tombstone is collected without a member only after an epoch has expelled that member. No later epoch
// undoes the expulsion, and no node that knows it links with the member. So the member's old values never return.
#pragma once

#include "protocol/topology/topology_progress.hpp"

namespace crema::protocol {

/// The epoch that expels the unreachable members of a running removal. Nothing: there are none, or it is paused.
std::optional<topology_step> plan_expulsion(const ring& now, const std::function<bool(node_id)>& is_reachable);

/// True if each expelled member of `now` is still expelled in `next`, or is no member of it.
bool keeps_expulsions(const ring& now, const ring& next);

} // namespace crema::protocol
