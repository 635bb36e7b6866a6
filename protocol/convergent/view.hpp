// What a reader makes of an object at one moment. The newest expiry counts, and once it has passed it hides what was
// written before its deadline. The key has the type of the newest remaining write. A slot shows its newest cell plus
// the part of each run that has not been reset.
#pragma once

#include "protocol/convergent/read.hpp"
#include "protocol/convergent/summary.hpp"

namespace crema::protocol::convergent {

struct key_view {
  std::string_view read{}; ///< The object or excerpt.
  uint64_t now_ms = 0;
  summary shown{};            ///< The visible slots, including omitted ones.
  expiry_ms expires_at = 0;   ///< 0: there is no deadline, or it has passed.
  uint64_t hidden_before = 0; ///< Cells and runs that were born earlier have expired. 0: no deadline has passed.
  timestamp expiry_time = 0;  ///< Of the newest expiry. 0: there is none.
  bool is_complete = true;    ///< No visible slot is omitted.

  /// @returns nothing if the bytes are malformed or not sufficient.
  static std::optional<key_view> of(std::string_view bytes, uint64_t at_ms);

  bool exists() const { return shown.count > 0; }
  /// Drops what has expired or is wholly reset. @returns false if nothing is left.
  bool keep_visible(slot_content& content) const;
  /// @param wanted null: the whole key.
  visible_value value(const selection* wanted) const;
};

/// A slot with only increments counts as a value of this size, so that no increment is refused for its digits.
constexpr uint64_t counter_bytes = 8;

/// @pre There is a cell.
const cell& shown_cell(const slot_content& content);
/// @pre keep_visible() has returned true for the content.
summary summary_of(const slot_name& name, const slot_content& content);
bool is_named(const selection& wanted, const slot_name& name);

/// The value of a slot as a number.
struct slot_number {
  exact_sum sum{};
  bool is_float = false;
};
/// @returns nothing unless the value is a finite number.
std::optional<slot_number> number_in(slot_kind kind, std::string_view value);

} // namespace crema::protocol::convergent
