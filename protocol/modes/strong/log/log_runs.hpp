// The positions in a partition's log. Each term numbers its entries from 1, so no two entries ever have the same
// position. A backup takes an entry only if it has all that the primary has before it. So two logs that share an entry
// share everything up to it.
#pragma once

#include "base/bytes.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <tuple>
#include <vector>

namespace crema::protocol::strong {

struct position {
  uint64_t term = 0;  ///< partition_roles::term of the primary that wrote the entry.
  uint64_t index = 0; ///< From 1. {0, 0}: before the first entry ever.

  friend bool operator==(position a, position b) { return a.term == b.term && a.index == b.index; }
  friend bool operator<(position a, position b) { return std::tie(a.term, a.index) < std::tie(b.term, b.index); }
  friend bool operator<=(position a, position b) { return !(b < a); }
};

/// Stores one run per term, as the last position of that term in this log.
class log_runs {
public:
  position last() const { return runs_.empty() ? position{} : runs_.back(); }
  bool contains(position at) const;
  /// True if `next` is the entry right after `before`, in this log or in a continuation of it.
  bool are_adjacent(position before, position next) const;
  /// @pre last() < to
  void extend(position to);
  /// Removes the entries after `last`. @pre contains(last)
  void cut(position last);
  /// Visits the entries in (after, upto], as one range of indexes per term.
  void visit(position after, position upto,
             const std::function<void(uint64_t term, uint64_t first, uint64_t last)>& tell) const;
  /// The last position that both logs contain. Empty if any shared terms have been forgotten.
  std::optional<position> common(const log_runs& other) const;
  /// Forgets the terms that end before `at`, so that the list stays short. @pre contains(at)
  void forget(position at);

  void encode(byte_writer& out) const;
  static std::optional<log_runs> decode(byte_reader& in);

  friend bool operator==(const log_runs& a, const log_runs& b) {
    return a.runs_ == b.runs_ && a.from_start_ == b.from_start_;
  }

private:
  std::vector<position> runs_;
  bool from_start_ = true; // Nothing was forgotten.
};

} // namespace crema::protocol::strong
