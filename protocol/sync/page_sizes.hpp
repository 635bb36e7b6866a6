// How many leaderless vnodes fetch pages from one source at once, and how large their pages are. Each vnode has one
// page in flight. Clients wait while a page is read or stored, so pages are small. A distant source gets more sessions
// first, and larger pages only as far as the rate needs them.
#pragma once

#include "protocol/link/copy_window.hpp"

#include <algorithm>

namespace crema::protocol {

/// The factor by which a distant source raises the limits on concurrent sessions.
inline size_t distance_factor(const copy_window& window) {
  return static_cast<size_t>(std::clamp<int64_t>(window.round_trip() / std::chrono::milliseconds{10}, 1, 4));
}

struct page_demand {
  size_t usual_bytes = 0; ///< For a source nearby.
  size_t bytes_max = 0;
  uint64_t bytes_per_s = 0;
  size_t sessions = 1;   ///< With this source.
  bool has_more = false; ///< The session's last page was full. Many sessions need only a few bytes.
};

inline size_t page_size(const copy_window& window, const page_demand& x) {
  constexpr size_t full_pages_per_window = 4;
  auto bytes = x.usual_bytes;
  if (window.round_trip() >= std::chrono::milliseconds{5}) {
    auto on_the_wire = static_cast<double>(x.bytes_per_s) * std::chrono::duration<double>{window.round_trip()}.count();
    bytes = std::max(bytes, 2 * static_cast<size_t>(on_the_wire) / x.sessions); // A session also stores and pauses.
  }
  auto share = window.size() / (x.has_more ? std::min(x.sessions, full_pages_per_window) : x.sessions);
  return std::clamp<size_t>(std::min(bytes, share), 1, x.bytes_max);
}

/// A refill that copies mostly writes made after its start may never catch up with the writers. Its pages then double
/// with each sync interval and are not paced, as far as the link carries them.
class refill_boost {
public:
  void on_object(size_t bytes, bool is_new) { (is_new ? new_bytes_ : old_bytes_) += bytes; }
  /// @param page_bytes the size of the last request.
  void on_round(size_t page_bytes, bool is_congested) {
    bytes_min_ = new_bytes_ <= old_bytes_ ? 0 : is_congested ? page_bytes / 2 : 2 * page_bytes;
    new_bytes_ = old_bytes_ = 0;
  }
  /// 0 while the usual pages are enough.
  size_t bytes_min() const { return bytes_min_; }

private:
  size_t new_bytes_ = 0, old_bytes_ = 0, bytes_min_ = 0;
};

} // namespace crema::protocol
