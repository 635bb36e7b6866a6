// The parts of a vnode that damage has made unreadable (docs/internals/damage.md).
//
// The lost records are ranges of *points*. A point is a tag followed by a key or by the name of a page, so one ordered
// set covers both. A record that the store holds in these ranges is *in doubt*: it was written once, but damage may
// have taken a newer one. The absence of a record means nothing.
#pragma once

#include "base/key_ranges.hpp"
#include "base/types.hpp"
#include "protocol/data/key_remnant.hpp"

#include <optional>

namespace crema::protocol {

/// On disk and on the wire. The points of one tag end before the next character.
constexpr char key_tag = 'k', page_tag = 'p';

inline std::string point_of(char tag, std::string_view name) { return std::string(1, tag).append(name); }
inline key_ranges all_points(char tag) { return {point_of(tag, {}), point_of(static_cast<char>(tag + 1), {})}; }

/// The first few ranges of keys, for the operator.
std::string keys_in_words(const key_ranges& lost, const key_remnants& remnants = {});

struct vnode_losses {
  key_ranges records;
  /// Set if log entries are lost: the first entry after the last gap, or a dot of zeros if the gap reaches the end.
  std::optional<dot> log_resumes{};
  bool due_entries = false;
  key_remnants remnants{}; ///< Some of the lost keys.

  bool empty() const { return records.empty() && !log_resumes && !due_entries; }
  friend bool operator==(const vnode_losses& a, const vnode_losses& b) {
    return a.records == b.records && a.log_resumes == b.log_resumes && a.due_entries == b.due_entries &&
           a.remnants == b.remnants;
  }
};

} // namespace crema::protocol
