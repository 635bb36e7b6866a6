// The keys of which a peer lacks writes, each with all the dots that it lacks. The log is read once for all pages of a
// catch-up. Each later page reads only the entries that were added meanwhile.
//
//   page 1   a:{7,1}{7,9}  b:{7,2}  c:{7,3} ...   a and b are sent
//   page 2   c:{7,3} ...  + new entries           a and b are dropped once the peer's clock has their dots
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

/// Invariant: for each key before the first omitted one, this holds every dot that the vnode has and the peer lacks, as
/// of the last unread() whose dots were all passed to note().
class missing_keys {
public:
  using by_key = std::map<std::string, std::vector<dot>, std::less<>>;

  /// @param bytes_max approximate. Beyond it, the last keys are omitted until the first ones (at least one) are sent.
  explicit missing_keys(size_t bytes_max) : bytes_max_(bytes_max) {}

  /// True if this can be reused for a peer with this clock: it has all that the peer had at the last unread().
  bool serves(const dot_clock& theirs) const { return theirs.covers(theirs_); }
  /// The log ranges, in order, whose entries must be passed to note() before next() is called. @pre serves(theirs).
  /// @param mine the vnode's clock, which only grows. @param theirs the peer's clock.
  std::vector<dot_range> unread(const dot_clock& mine, const dot_clock& theirs);
  void note(const dot& d, std::string_view key);
  /// The first key after `key` (nothing: the first of all) of which the peer lacks dots, or null.
  const by_key::value_type* next(const std::string* key);
  bool left_some_out() const { return left_out_.has_value(); }
  /// True if only omitted keys remain. The next unread() reads the log again for them.
  bool is_through() const { return left_out_ && keys_.empty(); }

private:
  static size_t bytes_of(const std::string& key) { return key.size() + 100; } ///< Without its dots.

  size_t bytes_max_;
  size_t bytes_ = 0;
  by_key keys_;
  std::optional<std::string> left_out_; // The first omitted key. All later keys are omitted too.
  dot_clock looked_up_;                 // The dots that need not be read from the log again.
  dot_clock theirs_;
};

} // namespace crema::protocol
