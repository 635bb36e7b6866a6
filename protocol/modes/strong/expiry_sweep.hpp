// Removes expired keys that no request reads. Only the primary removes keys, through the log. Every replica drops the
// due entries of keys that are gone.
#pragma once

#include "protocol/modes/strong/primary_keys.hpp"

namespace crema::protocol::strong {

/// Does one bounded step. @param keys null on a backup.
void sweep_expired(replica_parts& replica, primary_keys* keys, wall_time wall);

} // namespace crema::protocol::strong
