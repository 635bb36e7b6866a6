// Congestion control for the pages of copies and catch-ups on one link. Pages share the link and the receiver's mailbox
// with commits and leases, so the window follows delay instead of loss. It settles where pages take a few milliseconds
// more than the shortest round trip: the link is then full, and its queue is short.
//
// The window doubles per round trip until a queue forms. From then on, each round trip scales it by
// (shortest round trip + target delay) / current round trip.
#pragma once

#include "base/tunable.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <memory>

namespace crema::protocol {

/// Create it with std::make_shared, because its pages keep it alive.
class copy_window : public std::enable_shared_from_this<copy_window> {
public:
  using monotonic = std::chrono::nanoseconds;
  /// Routes can change, so the window lets the queue drain and measures the shortest round trip again. All senders do
  /// so when the wall clock passes a multiple of this time. Otherwise each would take the others' queue for distance.
  static constexpr tunable_time measured_for{std::chrono::seconds{10}, 100, 1000};
  /// A window that has been empty for this time starts small again.
  static constexpr std::chrono::seconds idle_after{2};

  /// A page in flight. Its bytes count against the window until it is destroyed.
  class page {
  public:
    page(copy_window& window, size_t bytes, monotonic now);
    ~page() { window_->in_flight_ -= bytes_; }
    page(const page&) = delete;
    page& operator=(const page&) = delete;

    void confirm(monotonic now) const { confirm(now, bytes_); }
    /// @param bytes the real size, if it had to be estimated.
    void confirm(monotonic now, size_t bytes) const { window_->on_confirmed(*this, bytes, now); }

  private:
    friend copy_window;
    std::shared_ptr<copy_window> window_;
    size_t bytes_;
    uint64_t delivered_before_;
    monotonic sent_;
    bool is_alone_; // Next to nothing was ahead of it.
  };

  /// @pre 0 < bytes_min <= bytes_max
  copy_window(size_t bytes_min, size_t bytes_max) : bytes_min_(bytes_min), bytes_max_(bytes_max), size_(bytes_min) {}

  /// @param ahead the wall clock minus the monotonic clock.
  void set_wall_offset(monotonic ahead) { wall_offset_ = ahead; }
  size_t size() const { return size_; }
  size_t in_flight() const { return in_flight_; }
  bool has_room() const { return in_flight_ < (drains_ && size_ == bytes_min_ ? 1 : size_); }
  /// The shortest round trip since the window was idle, or zero. Busy nodes do not look distant by it.
  monotonic round_trip() const { return nearest_; }
  /// True while the queue is far longer than the target, or is being drained. Nothing should then be sent beyond the
  /// window.
  bool is_congested() const { return drains_ || delay() > 4 * target() + jitter_; }

private:
  void on_sent(size_t bytes, monotonic now);
  void on_confirmed(const page& x, size_t bytes, monotonic now);
  monotonic own_time(size_t bytes) const;
  void note_round_trip(monotonic took, size_t bytes, monotonic now);
  void resize(double bytes);
  void measure_again(monotonic now);
  monotonic target() const { return std::chrono::milliseconds{15} + shortest_ / 16; }
  monotonic delay() const;

  size_t bytes_min_, bytes_max_, size_;
  size_t in_flight_ = 0;
  double harmless_bytes_ = 0; // The link has carried this much within the target delay.
  uint64_t delivered_ = 0;
  bool doubles_ = true, drains_ = false;
  monotonic shortest_{}, nearest_{}, wall_offset_{};
  monotonic measured_from_{}; // Pages that were sent earlier are ignored.
  bool is_measured_ = false;
  std::array<monotonic, 4> recent_{}; // The round trips of the last pages, which make at most half a window.
  monotonic jitter_{}, last_confirmed_{};
  monotonic lone_took_{}; // The last page that was larger than the window and met no queue of it.
  size_t lone_bytes_ = 1;
  monotonic last_used_{}, last_half_full_{};
};

} // namespace crema::protocol
