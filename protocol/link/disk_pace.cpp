#include "protocol/link/disk_pace.hpp"

#include <algorithm>

namespace crema::protocol {

disk_pace::span disk_pace::last_pause(lease_instant now) const {
  return asleep_ && now > asleep_->to + sync_times::limping_from / 2 ? span{asleep_->from, now} : pause_;
}

void disk_pace::on_awake(lease_instant now, std::optional<lease_instant> next) {
  pause_ = last_pause(now);
  asleep_ = next.transform([now](lease_instant due) { return span{now, due}; });
}

void disk_pace::on_sync(lease_instant began, lease_instant ended) {
  using seconds = std::chrono::duration<double>;
  auto pause = last_pause(ended);
  auto paused = std::max<std::chrono::nanoseconds>(std::min(ended, pause.to) - std::max(began, pause.from), {});
  auto took = seconds{std::max<std::chrono::nanoseconds>(ended - began - paused, std::chrono::microseconds{1})}.count();
  if (seconds_ == 0)
    window_began_ = began;
  seconds_ += took;
  squares_ += took * took;
  if (ended - window_began_ < window)
    return;
  std::rotate(windows_.begin(), windows_.begin() + 1, windows_.end());
  windows_.back() = std::chrono::round<std::chrono::microseconds>(seconds{squares_ / seconds_});
  seconds_ = squares_ = 0;
  recent_ = *std::min_element(windows_.begin(), windows_.end());
  judge(ended);
}

void disk_pace::judge(lease_instant now) {
  auto on_probation = held_.count() > 0;
  if (recent_ >= sync_times::limping_from && !on_probation) {
    auto relapse = now < last_limped_ + probation_ + probation_max();
    probation_ = relapse ? std::clamp<std::chrono::nanoseconds>(2 * probation_, probation_min(), probation_max())
                         : probation_min();
  }
  if (recent_ >= sync_times::limping_from / (on_probation ? 2 : 1)) {
    held_ = std::max(held_, recent_);
    last_limped_ = now;
  } else if (now >= last_limped_ + probation_) {
    held_ = {};
  }
}

bool disk_pace::probe_is_due(lease_instant now) {
  if (held_.count() == 0 || now < last_probe_ + window)
    return false;
  last_probe_ = now;
  return true;
}

} // namespace crema::protocol
