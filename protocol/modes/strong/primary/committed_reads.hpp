// Reads that wait for no commit. The primary knows what is committed. Another owner was told so by the primary, which
// commits nothing without that owner for a while. So both have every change that a client may know of.
#pragma once

#include "protocol/modes/strong/expiry/expiry_bounds.hpp"
#include "protocol/modes/strong/reads/committed_versions.hpp"
#include "protocol/modes/strong/replica_parts.hpp"
#include "protocol/modes/strong/request_budget.hpp"

namespace crema::protocol::strong {

/// Runs a read-only request on the keys as they were after the entry `committed`.
/// @param versions may be null.
/// @returns nothing if it needs a key that has changed since, and `versions` lack it. The primary then runs it like a
/// write.
std::optional<reply> read_at(replica_parts& replica, const request& x, position committed, wall_time wall,
                             request_budget& budget, committed_versions* versions = nullptr);

struct stamped_reply {
  reply told;
  position newest; ///< No later entry has changed the keys that were read.
  expiry_bounds deadlines{};
};
/// As read_at(). @param margin_ms a key or field that expires sooner counts as changed.
std::optional<stamped_reply> read_stamped(replica_parts& replica, const request& x, position committed, wall_time wall,
                                          uint64_t margin_ms, request_budget& budget,
                                          committed_versions* versions = nullptr);

} // namespace crema::protocol::strong
