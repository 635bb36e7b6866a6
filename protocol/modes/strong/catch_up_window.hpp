// The bytes that the primaries of one shard have sent to owners that catch up, and that are not confirmed yet.
//
// Entries that clients wait for share a link and a mailbox with these pages. If all partitions sent a page at once,
// each write would wait behind all of them. A catch-up therefore starts only while the window of its owner has room.
// The key ranges of full copies have their own window, so that they do not delay a short catch-up from the log.
#pragma once

#include "base/types.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <utility>

namespace crema::protocol::strong {

/// Copies of an object refer to the same window.
class catch_up_window {
public:
  enum class source : bool { log, full_copy };
  /// The bytes of a page count until its claim is destroyed.
  using claim = std::shared_ptr<const void>;

  size_t bytes(node_id to, source from) const {
    auto found = in_flight_->find({to, from});
    return found != in_flight_->end() ? found->second : 0;
  }
  claim take(node_id to, source from, size_t bytes) {
    auto& total = (*in_flight_)[{to, from}];
    total += bytes;
    return {&total, [keep = in_flight_, bytes](size_t* x) { *x -= bytes; }};
  }

private:
  using totals = std::map<std::pair<node_id, source>, size_t>;
  std::shared_ptr<totals> in_flight_ = std::make_shared<totals>();
};

} // namespace crema::protocol::strong
