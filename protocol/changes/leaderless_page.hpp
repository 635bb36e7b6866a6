// A page of the change feed from one complete owner of a leaderless partition. It follows the owner's log of dots, and
// gives the present state of each key that a dot names.
//
// Invariant: the last state that was given of a key shows every dot of that key in dot_place::have, and no dot outside
// of dot_place::seen().
#pragma once

#include "protocol/changes/feed_page.hpp"

#include <functional>

namespace crema::protocol {

/// One vnode. The store has written everything that the clock knows.
class leaderless_source {
public:
  virtual ~leaderless_source() = default;
  virtual const dot_clock& clock() const = 0;
  virtual const dot_clock& trimmed() const = 0;
  virtual const dot_clock& closed() const = 0;
  virtual result<void> scan_log(const std::vector<dot_range>& ranges,
                                const std::function<bool(const dot&, std::string_view key)>& visit) = 0;
  /// Visits the keys after `after`. An empty object is a gap.
  virtual result<void> scan(const std::string& after,
                            const std::function<bool(std::string_view key, std::string_view object)>& visit) = 0;
  /// Empty: there is no such key.
  virtual result<std::string> read(const std::string& key) = 0;
  virtual result<change> change_of(std::string key, std::string_view object) const = 0;
  /// As change::members. @param head the record of a large convergent key.
  virtual result<std::optional<std::set<std::string>>> members_changed_by(const dot_clock& writes,
                                                                          std::string head) = 0;
};

/// Notes the dots that an owner has closed. The place is lost if a state may have shown one of them, or if one marks a
/// repair (repair_mark.hpp).
feed_loss take_closed(dot_place& place, const dot_clock& closed);

result<change_page> read_leaderless_page(leaderless_source& source, const page_query& query);

} // namespace crema::protocol
