// The record under the name of a large key. It is an object of form::head with the key's periods and string. Its
// summary has the fields below, which are persisted in their order: numbers as varints, and the rest in their own
// encodings.
#pragma once

#include "protocol/convergent/summary.hpp"

#include <array>

namespace crema::protocol::convergent {

/// Numbered rows, first in and first out.
struct row_queue {
  uint64_t first = 0, end = 0;
  bool empty() const { return first >= end; }
};

struct large_head {
  static constexpr std::array<slot_kind, 3> kinds{slot_kind::set, slot_kind::zset, slot_kind::hash};

  uint64_t rows_id = 0, index_id = 0; ///< See rows.hpp.
  // These cover all slots of members, whether they are visible or not.
  uint64_t bytes = 0, hash = 0;
  uint64_t stored_kinds = 0; ///< A bit for each slot_kind that has had a row.
  uint64_t run_slots = 0;    ///< The number of slots with a live run.
  row_queue untidy{};        ///< The names of the slots that have a `seen` or a wholly reset run.
  row_queue journal{};
  uint64_t journal_bytes = 0;
  std::array<slot_totals, kinds.size()> counted{}; ///< What the index holds. The maxima include removed members.
  item_groups groups{};
  dot_clock item_dots{};     ///< One range per replica, which includes the dots of all cells and increments.
  std::string swept_until{}; ///< The search for expired slots goes on after this one.

  /// @pre `kind` is one of `kinds`.
  slot_totals& counted_of(slot_kind kind) {
    return counted.at(static_cast<size_t>(kind) - static_cast<size_t>(kinds.front()));
  }
  bool may_have(slot_kind kind) const { return (stored_kinds >> static_cast<unsigned>(kind) & 1) != 0; }
  static uint64_t bytes_of(const encoded_slot& x) {
    return x.content_bytes() == 0 ? 0 : x.name.member.size() + x.content_bytes();
  }
  /// Counts the slot of a member, and leaves only its visible items in `content`. @returns false if there are none.
  bool add(const encoded_slot& slot, slot_content& content, const periods& expiries, uint64_t now_ms);
  /// The reverse. Throws damaged_rows if the slot was not counted.
  void remove(const encoded_slot& slot, const periods& expiries);

  std::string encode() const;
  /// Nothing: the record is no head, or is malformed.
  static std::optional<large_head> of(std::string_view record);
};

} // namespace crema::protocol::convergent
