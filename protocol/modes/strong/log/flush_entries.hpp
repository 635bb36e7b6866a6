// A flush empties a partition with two log entries, whose cost does not depend on its size.
//
// The first stores a *mark*, which names the records that the same request has written after the flush. All other
// records are void from then on, and no request runs. Once the mark is committed, the *purge* drops every record with a
// range delete, and writes the named ones again.
//
// Invariant: a replica drops its records only after the mark is committed. So a mark that a new primary lacks is rolled
// back like any record. A purge that it lacks is rolled back to the mark, and that primary purges again.
#pragma once

#include "protocol/modes/strong/log/log_store.hpp"

namespace crema::protocol::strong {

/// Both are stored. No record ever has the second name: it is the first key of a purge.
constexpr std::string_view flush_mark_name = "\xff\xfe\xc0page\xf5mark", purge_name = "\xff\xfe\xc0page\xf5purge";
static_assert(flush_mark_name.starts_with(page_prefix));

/// The mark for an entry whose states all survive the flush.
key_state flush_mark_for(const log_entry& entry);
/// The states of the purge. @pre The store has a mark.
std::vector<key_state> purge_states(log_store& store);

inline bool is_purge(const log_entry& x) { return !x.states.empty() && x.states.front().key == purge_name; }
/// @param record an encoded log_record.
bool is_purge(std::string_view record);

} // namespace crema::protocol::strong
