// The slots that the recent writes of a large key have touched, so that a peer which lacks a few writes gets only those
// slots. Its size is a fixed share of the key's. A peer beyond its reach has therefore missed a large part of the key.
//
//   entry  clock: the highest dots of the vnode before it | clock: its dots | u8 flags | bytes slot name ...
//
// The flag 1 stands for is_key_wide, and 2 for follows_expiry. With 4, the first name is a varint: first_deadline.
// Release 0.5 takes each of them for the first.
#pragma once

#include "base/key_ranges.hpp"
#include "protocol/convergent/large/large_head.hpp"
#include "protocol/convergent/large/rows.hpp"

#include <set>

namespace crema::protocol::convergent {

/// Encoded slot names.
using slot_names = std::set<std::string>;

struct journal_entry {
  dot_clock dots{};
  slot_names names{};
  bool is_key_wide = false;    ///< The writes may have removed cells of other slots, which this replica never had.
  bool follows_expiry = false; ///< The other members were not visible any more, or have become hidden by the writes.
  /// Set if the writes have changed the expiry: the earliest deadline that the key had before. Another replica may have
  /// got them only after that time.
  std::optional<uint64_t> first_deadline{};
};

/// @param clock the vnode's, before these writes.
void add_to_journal(large_head& head, row_changes& rows, const journal_entry& x, const dot_clock& clock);
/// The union of the entries that have any of these dots. Nothing: some of them may be older than the journal.
std::optional<journal_entry> read_journal(const large_head& head, const row_changes& rows, const dot_clock& dots);
/// The writes of which the journal proves that they have touched none of these slots. Entries may be missing.
dot_clock writes_beside(const large_head& head, const row_scanner& scan, const key_ranges& slots);

} // namespace crema::protocol::convergent
