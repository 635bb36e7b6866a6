// What a reader makes of an object at one moment. Expired items are hidden (periods.hpp). The key has the type of the
// newest remaining write. A slot shows its newest cell plus the part of each run that has not been reset.
#pragma once

#include "protocol/convergent/read.hpp"
#include "protocol/convergent/summary.hpp"

namespace crema::protocol::convergent {

struct key_view {
  std::string_view read{}; ///< The object or excerpt.
  uint64_t now_ms = 0;
  periods expiries{};
  summary omitted{};
  slot_totals shown{};     ///< The visible slots, including omitted ones.
  expiry longest{0, 0};    ///< The expiry of the visible item that lives longest.
  bool has_hidden = false; ///< Some item has expired.

  /// @returns nothing if the bytes are malformed or not sufficient.
  static std::optional<key_view> of(std::string_view bytes, uint64_t at_ms);

  bool exists() const { return shown.count > 0; }
  /// True if no visible slot is omitted.
  bool is_complete() const { return omitted.totals.count == 0; }
  bool has_ended_period() const { return !expiries.all().empty() && expiries.all().front().ends.deadline <= now_ms; }
  timestamp newest_stamp() const;
  bool keep_visible(slot_content& content) const { return expiries.keep_visible(content, now_ms); }
  /// @param wanted null: the whole key.
  visible_value value(const selection* wanted) const;
};

/// A slot with only increments counts as a value of this size, so that no increment is refused for its digits.
constexpr uint64_t counter_bytes = 8;

/// The newest cell. Cells with a bound take effect after all others, oldest first (rule V10). @pre There is a cell.
const cell& shown_cell(const slot_content& content);
/// @pre keep_visible() has returned true for the content.
slot_totals totals_of(const slot_name& name, const slot_content& content);
/// @returns nothing if the slot shows its newest cell as it is. A value that is no number hides the increments.
std::optional<std::string> computed_value(slot_kind kind, const slot_content& content);
/// True if PFADD can add a cell beside these items.
bool has_only_sketches(const slot_content& content);
bool is_named(const selection& wanted, const slot_name& name);

/// The value of a slot as a number.
struct slot_number {
  exact_sum sum{};
  bool is_float = false;
};
/// @returns nothing unless the value is a finite number.
std::optional<slot_number> number_in(slot_kind kind, std::string_view value);

} // namespace crema::protocol::convergent
