// Removes expired keys that no request reads. Only the primary removes keys, through the log. Every replica drops the
// due entries of keys that are gone.
#pragma once

#include "protocol/modes/strong/primary_keys.hpp"

namespace crema::protocol::strong {

/// Does one bounded step. @param keys null on a backup. @returns true if a further step has work to do.
bool sweep_expired(replica_parts& replica, primary_keys* keys, wall_time wall, size_t keys_max);

} // namespace crema::protocol::strong
