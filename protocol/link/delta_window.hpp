// Flow control for the deltas that a local quorum sends to an owner in another zone. No client waits for them, so
// nothing else would keep them from piling up behind a narrow or silent link. A delta that the window refuses is left
// to catch-up.
#pragma once

#include "base/tunable.hpp"

#include <algorithm>
#include <chrono>

namespace crema::protocol {

class delta_window {
public:
  using monotonic = std::chrono::nanoseconds;
  static constexpr tunable<size_t> bytes_first{size_t{2} << 20, 100, 2000};
  static constexpr size_t growth_max = 16;
  /// A closed window admits one delta in this time, to find out whether the link has recovered.
  static constexpr std::chrono::seconds probe_interval{2};

  /// @param in_flight the bytes that the peer has not answered, here and below.
  bool admit(size_t in_flight, monotonic now) {
    if (in_flight >= bytes_ && now < admitted_at_ + probe_interval)
      return false;
    admitted_at_ = now;
    return true;
  }
  /// A window that is in use doubles with each round trip, or halves if the answers are late.
  void on_answer(size_t bytes, size_t in_flight, bool is_late) {
    if (is_late)
      bytes_ -= std::min(bytes_, bytes / 2);
    else if (bytes_ < std::max(bytes_first(), 2 * (in_flight + bytes)))
      bytes_ = std::min(std::max(bytes_, in_flight) + bytes, growth_max * bytes_first());
  }
  /// An operation has missed its deadline. It no longer counts as in flight, but may still fill the link.
  void close() { bytes_ = 0; }

private:
  size_t bytes_ = bytes_first();
  monotonic admitted_at_{};
};

} // namespace crema::protocol
