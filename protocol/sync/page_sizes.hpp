// How many leaderless vnodes fetch pages from one source at once, and how large their pages are. Each vnode has one
// page in flight. Clients wait while a page is read or stored, so pages are small. A distant source gets more sessions
// first, and larger pages only as far as the rate needs them.
#pragma once

#include "protocol/link/copy_window.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

/// By how much the limits on sessions are multiplied.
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

/// A refill ends with a page that holds all writes since the previous one. While it does not gain on the writers, its
/// pages double and are not paced, as far as the link carries them.
class final_pages {
public:
  /// Called once per sync interval. @param lag the writes that the copy lacks. @param bytes the size of its last page.
  void on_round(uint64_t lag, size_t bytes, bool is_congested) {
    auto gains = lag < std::exchange(lag_, lag);
    if (is_congested)
      bytes_min_ /= 2;
    else if (!gains)
      bytes_min_ = 2 * bytes;
  }
  /// 0 while the usual pages are enough.
  size_t bytes_min() const { return bytes_min_; }

private:
  uint64_t lag_ = UINT64_MAX;
  size_t bytes_min_ = 0;
};

} // namespace crema::protocol
