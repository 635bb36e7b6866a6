// Removes expired keys and fields that no request reads. Only the primary removes them, through the log. Every replica
// drops the due entries of keys that are gone.
#pragma once

#include "protocol/modes/strong/primary/primary_keys.hpp"

namespace crema::protocol::strong {

/// Does one bounded step. @param keys null on a backup. @returns true if a further step has work to do.
/// @param fields_max the expired fields to free. It must be 0 while a request runs.
/// @param is_chore the step ends early if the store refuses to wait for the disk.
bool sweep_expired(replica_parts& replica, primary_keys* keys, wall_time wall, size_t keys_max, size_t fields_max = 0,
                   bool is_chore = false);
/// Makes a hash with a future horizon (field_expiry.hpp) due now.
void sweep_soon(replica_parts& replica, const std::string& key, uint64_t now_ms);

} // namespace crema::protocol::strong
