// How fast a counter grows: over the last second or two, as Redis' instantaneous_ops_per_sec. Without a timer: the
// thread that counts looks at it whenever it wakes up, and who reads knows that one which sleeps counts nothing.
#pragma once

#include "gateway/stats/counter.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

namespace crema::gateway::resp {

class pace {
public:
  /// By the thread that counts.
  void look(uint64_t now_us, uint64_t count) {
    const auto& newest = samples_[last_ % samples_.size()];
    if (now_us - newest.at_us < interval_us)
      return;
    if (now_us - newest.at_us > window_us)
      kept_ = 0;
    samples_[++last_ % samples_.size()] = {now_us, count};
    kept_ = std::min(kept_ + 1, samples_.size());
    const auto& oldest = samples_[(last_ - kept_ + 1) % samples_.size()];
    per_second_.set(kept_ < 2 ? 0 : (count - oldest.count) * 1'000'000 / (now_us - oldest.at_us));
    looked_us_.set(now_us);
  }
  /// From any thread.
  uint64_t per_second(uint64_t now_us) const { return now_us < looked_us_.get() + window_us ? per_second_.get() : 0; }

private:
  static constexpr uint64_t interval_us = 100'000, window_us = 1'600'000;
  struct sample {
    uint64_t at_us = 0, count = 0;
  };
  std::array<sample, 16> samples_{}; // A ring.
  size_t last_ = 0, kept_ = 0;
  counter per_second_, looked_us_;
};

} // namespace crema::gateway::resp
