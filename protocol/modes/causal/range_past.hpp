// The causal dependencies of a range read: the writes that its pages must have, and those that its session gains.
#pragma once

#include "protocol/data/past.hpp"
#include "protocol/range/replica_page.hpp"

namespace crema::protocol::causal {

/// The writes that may be in the range, that the session or a value in the pages depends on, and that no page has
/// or has replaced. The join of the pages is causally consistent if there are none.
/// @param of_session the session's encoded excerpt for the prefix. @param settle drops the writes that all owners have.
dot_clock unseen_in(const std::vector<const replica_page*>& pages, vnode_id where, std::string_view prefix,
                    std::string_view of_session, const std::function<void(past&)>& settle);

/// Collects what a session learns from the keys of a page, also from deleted ones.
class range_past {
public:
  /// As request_past::on_read().
  void on_read(vnode_id where, std::string_view key, std::string_view object, bool is_fresh, bool is_convergent);

  timestamp latest() const { return latest_; }
  std::string encode();

private:
  past learned_;
  timestamp latest_ = 0;
};

} // namespace crema::protocol::causal
