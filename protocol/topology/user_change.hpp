// Users and settings in the ring: their changes are epochs, so that all nodes know the same.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/topology/topology_change.hpp"

#include <string>
#include <vector>

namespace crema::protocol {

/// The ring with these changes; all of them or none.
or_refused<ring> with_users(const ring& now, const std::vector<user_change>& changes);

} // namespace crema::protocol
