// Stands for items that are not at hand: those that an excerpt omits, and those in the rows of a large key. Items that
// expire alike form one group, of which only the bounds are kept. So the effect of a renewal or a deadline on all items
// usually follows from a few groups.
#pragma once

#include "protocol/convergent/periods.hpp"

namespace crema::protocol::convergent {

struct item_group {
  /// `early` has the earliest write, the oldest stamp and the latest deadline. `late` has the opposite bounds.
  item_age early{}, late{};
  uint64_t count = 0;
  bool is_counted = false; ///< The items were visible when the key's members were counted.
};

struct item_groups {
  /// How the visible items compare with the counted ones.
  enum class outlook : uint8_t { same, none_visible, unknown };

  std::vector<item_group> all{};

  /// These two require that `known` treats the items of each group alike.
  void add(const item_group& x, const periods& known);
  /// @returns whether the item was counted, or nothing if no group has it.
  std::optional<bool> remove(const item_age& x, const periods& known);
  /// Adds the items of a slot, and leaves only the visible ones in it. @returns false if there are none.
  bool add_slot(slot_content& content, const periods& known, uint64_t now_ms);

  outlook under(const periods& known, uint64_t now_ms) const;
  /// Merges the groups that have become alike. @pre The outlook is not `unknown`.
  void regroup(const periods& known, uint64_t now_ms);

  /// Persisted: varint count | per group: twice (varint born | copy) | varint 2 * count + is_counted
  void encode(byte_writer& out) const;
  static item_groups decode(byte_reader& in);
};

} // namespace crema::protocol::convergent
