// Rules of strong buckets that clients see broken only after a rare second fault. They are checked on the disks.
#pragma once

#include "apps/simulation/faults/faults.hpp"

#include <optional>
#include <string>

namespace crema::simulation {

/// Reports a primary that has written an entry while an owner in sync still holds an older one that the primary lacks,
/// and an owner in sync whose log has a gap.
void check_logs(world& w, const fault_log& faults);

/// Reports a list that has just been acknowledged with the element, and holds it on fewer disks than min_in_sync.
void check_copies(world& w, const fault_log& faults, bucket_id bucket, const std::string& key,
                  const std::string& element);

/// Reports a deadline that a client has just seen pass, and that is still the key's next one on all owners in sync.
void check_expiry_is_stored(world& w, bucket_id bucket, const std::string& key, expiry_ms deadline);

/// The time from which an interval bucket may have lost acknowledged writes to crashes of machines; nothing: never.
std::optional<sim_time> may_forget_from(const world& w, const fault_log& faults, bucket_id bucket);

/// A partition that has no primary, or an owner that is not in sync, in words. Empty: there is none.
std::string unhealthy_partition(const world& w);

/// Asks the primary of every partition through the node, and reports each that does not answer.
void ask_every_primary(world& w, size_t node);

} // namespace crema::simulation
