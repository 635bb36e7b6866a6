// Fetches the records that a replica has lost to damage (docs/internals/damage.md). A backup gets them in its catch-up.
// A primary cannot serve without them, so it asks all other holders, which may be damaged elsewhere or out of sync.
//
// Invariant: a record is taken from another replica only if neither log has changed it since the last entry that both
// share. It is then the record that this replica has lost.
#pragma once

#include "protocol/data/vnode_losses.hpp"
#include "protocol/modes/strong/log/log_store.hpp"

namespace crema::protocol::strong {

inline std::string point_of_record(std::string_view name) {
  return is_page_name(name) ? point_of(page_tag, name.substr(page_prefix.size())) : point_of(key_tag, name);
}

/// Adds the first records within `wanted` to the states of the page, and the ranges that they fill to its `lost`. The
/// page ends with the record that exceeds `bytes_max`. @returns its size.
size_t read_lost_records(log_store& store, const key_ranges& wanted, size_t bytes_max, log_message& page);

class log_copy;

/// The part of `ranges` that the log has not changed after `since`. Empty if the log cannot tell.
key_ranges unchanged_since(const log_copy& copy, position since, key_ranges ranges);

/// The question of a damaged primary.
log_message ask_for_lost_records(const log_copy& own);
/// The answer has no `at` if the two logs cannot be compared.
log_message give_lost_records(const log_copy& own, log_store& store, const log_message& question, size_t bytes_max);
/// @returns false if the answer has brought nothing.
bool take_lost_records(log_copy& own, const log_message& answer);

} // namespace crema::protocol::strong
