#include "protocol/link/copy_window.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

namespace {

double time_ratio(std::chrono::duration<double> a, copy_window::monotonic b) {
  return a / std::max<copy_window::monotonic>(b, std::chrono::microseconds{1});
}

} // namespace

copy_window::page::page(copy_window& window, size_t bytes, monotonic now)
    : window_(window.shared_from_this()), bytes_(bytes), delivered_before_(window.delivered_), sent_(now),
      is_alone_(4 * window.in_flight_ <= bytes) {
  window.on_sent(bytes, now);
}

void copy_window::on_sent(size_t bytes, monotonic now) {
  if (in_flight_ == 0 && now > last_used_ + idle_after) {
    size_ = bytes_min_;
    measure_again(now);
    drains_ = false;
    nearest_ = {};
  }
  last_used_ = now;
  in_flight_ += bytes;
  if (2 * in_flight_ >= size_)
    last_half_full_ = now;
}

void copy_window::on_confirmed(const page& x, size_t bytes, monotonic now) {
  constexpr double harmless_bytes_max = 128 << 10; // A traffic shaper passes short bursts faster than its rate.
  last_used_ = now;
  delivered_ += bytes;
  if (x.sent_ < measured_from_)
    return;
  auto took = now - x.sent_;
  if (x.is_alone_ && bytes > size_ + size_ / 4) {
    lone_took_ = took;
    lone_bytes_ = bytes;
  }
  note_round_trip(took, bytes, now);
  drains_ = drains_ && now < measured_from_ + measured_for() / 40;
  if (drains_)
    return;
  if ((now + wall_offset_) / measured_for() != (measured_from_ + wall_offset_) / measured_for())
    return measure_again(now);

  auto carried = static_cast<double>(delivered_ - x.delivered_before_) * time_ratio(target(), took);
  harmless_bytes_ = is_congested() ? 0 : std::clamp(carried, harmless_bytes_, harmless_bytes_max);
  doubles_ = doubles_ && delay() < target() / 2;
  auto gain = doubles_ ? 1 : std::min(time_ratio(target() + jitter_ - delay(), shortest_ + delay()), 1.0);
  if (gain < 0 || last_half_full_ >= x.sent_) // An unused window does not grow.
    resize(static_cast<double>(size_) + gain * static_cast<double>(std::min(bytes, size_)));
}

/// The time that the link needs for a page with a large value. Taken for a queue, it would keep the window at one page.
copy_window::monotonic copy_window::own_time(size_t bytes) const {
  auto lone = std::clamp<monotonic>(lone_took_ - shortest_, {}, std::chrono::milliseconds{100});
  return lone * static_cast<int64_t>(std::min(bytes, lone_bytes_)) / static_cast<int64_t>(lone_bytes_);
}

/// A queue shrinks gradually, so a sudden drop of the round trip is jitter. The window tolerates half of it as further
/// delay.
void copy_window::note_round_trip(monotonic took, size_t bytes, monotonic now) {
  constexpr std::chrono::milliseconds jitter_max{25}, jitter_fades_in{1000};
  if (!std::exchange(is_measured_, true))
    recent_.fill(shortest_ = took);
  shortest_ = std::min(shortest_, took);
  nearest_ = nearest_ == monotonic{} ? took : std::min(nearest_, took);
  took = std::max(shortest_, took - own_time(bytes));
  auto faded = std::min(time_ratio(now - std::exchange(last_confirmed_, now), jitter_fades_in), 1.0);
  jitter_ -= std::chrono::duration_cast<monotonic>(jitter_ * faded);
  if (!drains_)
    jitter_ = std::clamp<monotonic>((recent_.back() - took) / 2, jitter_, jitter_max);
  auto places = static_cast<ptrdiff_t>(std::clamp<size_t>(2 * recent_.size() * bytes / size_, 1, recent_.size()));
  std::fill(std::copy(recent_.begin() + places, recent_.end(), recent_.begin()), recent_.end(), took);
}

/// Delay that has another cause, such as a busy receiver, does not shrink the window below the harmless size.
void copy_window::resize(double bytes) {
  auto least = std::min(harmless_bytes_, static_cast<double>(size_));
  size_ = std::clamp(static_cast<size_t>(std::max(bytes, least)), bytes_min_, bytes_max_);
}

void copy_window::measure_again(monotonic now) {
  harmless_bytes_ = 0;
  auto on_the_wire = shortest_ > 2 * target() ? time_ratio(shortest_, shortest_ + delay()) : 0;
  resize(static_cast<double>(size_) * on_the_wire / 2);
  doubles_ = size_ == bytes_min_;
  drains_ = true;
  is_measured_ = false;
  measured_from_ = now;
}

copy_window::monotonic copy_window::delay() const {
  return *std::min_element(recent_.begin(), recent_.end()) - shortest_;
}

} // namespace crema::protocol
