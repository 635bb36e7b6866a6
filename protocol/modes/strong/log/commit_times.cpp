#include "protocol/modes/strong/log/commit_times.hpp"

#include <algorithm>

namespace crema::protocol::strong {

void commit_times::add(position committed, lease_instant now) {
  constexpr size_t marks_max = 32; // thin_out() leaves at most two for each factor of four, which makes 20.
  if (!marks_.empty() && committed <= marks_.back().committed)
    return;
  if (marks_.size() >= marks_max)
    thin_out(now);
  marks_.push_back({committed, now});
}

/// The entries of a dropped mark get the time of the next one.
void commit_times::thin_out(lease_instant now) {
  auto age = [&](size_t i) {
    return std::clamp<std::chrono::nanoseconds>(now - marks_[i].time, std::chrono::microseconds{50},
                                                std::chrono::seconds{10});
  };
  size_t kept = 1;
  for (size_t i = 1; i < marks_.size(); ++i)
    if (i + 1 == marks_.size() || age(kept - 1) > 4 * age(i + 1))
      marks_[kept++] = marks_[i];
  marks_.resize(kept);
}

std::chrono::nanoseconds commit_times::age_of(position at, lease_instant now) const {
  auto first = std::partition_point(marks_.begin(), marks_.end(), [at](const mark& x) { return x.committed < at; });
  return first != marks_.end() && first->time < now ? now - first->time : std::chrono::nanoseconds{};
}

} // namespace crema::protocol::strong
