// The changes that commands have made to a key, and their intent. An intent removes what its read has seen in the slots
// that it assigns, and the unexpired content of other types. Until all members know periods, it follows release 0.4
// and also removes expired content and the expiry of an empty key.
#pragma once

#include "protocol/convergent/view.hpp"

#include <map>

namespace crema::protocol::convergent {

struct slot_change {
  bool assigns = false;               ///< Replaces the cells that were seen, and resets the runs.
  std::optional<std::string> value{}; ///< Nothing in an assignment: the member is removed.
  bool is_sketch = false;
  std::optional<slot_number> increment{}; ///< Follows the assignment.
  uint64_t rank = 0;                      ///< Orders the fields that the write adds to a hash, from 1.
  bool was_removed = false;               ///< A field that is removed and added again moves to the end.
  commands::score_bound bound = commands::score_bound::none;
  std::optional<std::string> outranked{}; ///< The score that a ZADD with a bound has named, if `value` is better.
};

struct draft {
  bool removes_key = false;
  slot_kind kind = slot_kind::string;
  std::map<std::string, slot_change> changes{}; ///< By member. They follow the removal of the key.
  std::optional<expiry_ms> expires_at{};        ///< Nothing: the expiry is not written. 0: never.
  bool is_recreated = false;                    ///< The key has lost its last member, and with it its expiry.

  bool empty() const { return !removes_key && changes.empty() && !expires_at; }
};

struct drafted_intent {
  std::string bytes{};
  uint64_t members = 0, member_bytes = 0; ///< The size of the key afterwards.
};
/// @returns nothing if the context of the read is malformed.
std::optional<drafted_intent> intent_of(const draft& write, const key_view& view);

} // namespace crema::protocol::convergent
