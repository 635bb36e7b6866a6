// Measures the requests per second of each bucket over the last five to six seconds, without a timer.
#pragma once

#include "base/types.hpp"

#include <array>
#include <chrono>
#include <map>

namespace crema::protocol {

class request_rates {
public:
  void count(bucket_id bucket, uint64_t requests, std::chrono::nanoseconds now) {
    auto second = second_of(now);
    auto& x = buckets_[bucket][second % seconds_kept];
    x = {second, requests + (x.second == second ? x.requests : 0)};
  }

  /// Leaves out the idle buckets.
  std::map<bucket_id, double> per_second(std::chrono::nanoseconds now) const {
    std::chrono::duration<double> window = std::chrono::seconds{seconds_kept - 1} + now % std::chrono::seconds{1};
    std::map<bucket_id, double> rates;
    for (const auto& [bucket, slots] : buckets_)
      for (const auto& x : slots)
        if (x.requests > 0 && x.second + seconds_kept > second_of(now))
          rates[bucket] += static_cast<double>(x.requests) / window.count();
    return rates;
  }

private:
  static constexpr size_t seconds_kept = 6;
  struct slot {
    uint64_t second = 0, requests = 0;
  };
  static uint64_t second_of(std::chrono::nanoseconds x) { return static_cast<uint64_t>(x / std::chrono::seconds{1}); }

  std::map<bucket_id, std::array<slot, seconds_kept>> buckets_;
};

} // namespace crema::protocol
