// When the items of a key expire (docs/internals/convergent.md, rules E1 and E2). An item is a cell or a run of the
// content. It carries a copy of the expiry that its writer saw, and a newer period of the key can override that copy.
#pragma once

#include "protocol/convergent/slot.hpp"

namespace crema::protocol::convergent {

/// The fields of an item that decide when it expires.
struct item_age {
  uint64_t born_ms = 0;
  expiry copy{};
};
template <class Item>
item_age age_of(const Item& x) {
  return {x.born_ms, x.copy};
}

/// The merge of overlapping expiry cells.
struct period {
  uint64_t since = 0;
  expiry ends{};
  uint64_t born_ms = 0; ///< The latest of its cells.
};

class periods {
public:
  periods() = default;
  /// Reads the expiry cells that have dots. @param intent adds those that a coordinator has read.
  explicit periods(std::string_view object, std::string_view intent = {});

  /// Ordered by `since`.
  const std::vector<period>& all() const { return all_; }
  /// @pre The slot has one of the cells that were read.
  const period& of_slot(const slot_name& name) const;
  expiry expiry_of(const item_age& x) const;
  template <class Item>
  expiry_ms end_of(const Item& x) const {
    return expiry_of(age_of(x)).deadline;
  }
  /// True if both get the same expiry for the same reasons. Then so does every item between them.
  bool treat_alike(const item_age& a, const item_age& b) const;
  /// Drops what has expired or is wholly reset. @returns false if nothing is left.
  bool keep_visible(slot_content& content, uint64_t now_ms) const;

private:
  std::vector<period> all_;
};

/// The earliest deadline among the expiry cells, including those that other cells override.
expiry_ms first_deadline_in(std::string_view object);

/// The deadlines whose items and periods a dot source removes (rules E4 and E5).
class removable_ends {
public:
  /// @param horizon_ms all owners have all writes from before this time. 0 for a client's write.
  removable_ends(const periods& known, uint64_t now_ms, uint64_t horizon_ms);
  bool contains(expiry_ms end) const { return end <= horizon_ms_ || (first_ < end && end < last_); }

private:
  expiry_ms horizon_ms_, first_ = never, last_ = 0;
};

} // namespace crema::protocol::convergent
