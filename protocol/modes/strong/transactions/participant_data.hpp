// A participant's work on its keys for an attempt. The bytes are those of attempt_payloads.hpp. Empty changes stand for
// a partition that was only read.
//
// Invariant: a key and its fields expire when the attempt fetches the key, by the later of the two times, and not
// otherwise before the attempt has ended.
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/modes/strong/primary/primary_keys.hpp"

namespace crema::protocol::strong {

/// Throws what the budget and the lock table throw. A malformed query gets an empty answer.
std::string answer_query(primary_keys& all, std::string_view query, wall_time wall, lease_instant now,
                         request_budget& budget);
/// The client's error if the partition has no room for the changes. Otherwise empty, and the room is claimed.
std::string refusal_of_changes(std::string_view changes, const full_owners& full, bool is_over_budget);
/// Adds the changes to the open entry, whatever is locked. Home has told the tracking clients.
void apply_changes(primary_keys& all, std::string_view changes, wall_time wall);

} // namespace crema::protocol::strong
