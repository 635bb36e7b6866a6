// A write does not read the key that it replaces, so the entry of the old deadline stays in the expiry queue. Each
// replica drops such entries in a pass over its queue, once they may be two thirds of it. Entries that are due already
// are left to the sweep.
//
// Invariants: the queue keeps the entry of each stored key's next deadline. A pass that removes nothing is not followed
// by another at once.
#pragma once

#include "protocol/modes/strong/replica_parts.hpp"

namespace crema::protocol::strong {

/// Counts some more of the entries from before the start. It reads no keys.
void count_due_entries(replica_parts& replica);
bool wants_pruning(const replica_parts& replica);
/// Does one bounded step. @pre wants_pruning(), and the store has written every entry of the log.
void prune_due_entries(replica_parts& replica, uint64_t now_ms, size_t entries_max);

/// At most `count` entries of the expiry queue, and fewer if their keys are long.
std::vector<log_store::due_key> due_entries_from(log_store& store, const log_store::due_key& first, size_t count);

} // namespace crema::protocol::strong
