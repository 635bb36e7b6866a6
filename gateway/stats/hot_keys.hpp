// The keys that this node's clients use most, estimated from a few hundred requests per second and thread.
#pragma once

#include "base/types.hpp"

#include <array>
#include <map>
#include <mutex>
#include <random>
#include <string>
#include <vector>

namespace crema::gateway::resp {

/// Chooses the requests of one thread that are counted. Any other costs a decrement and two comparisons.
class request_sampler {
public:
  /// @returns the number of requests that this one stands for; 0 if it is not counted.
  uint64_t weight_of_next(uint64_t now_us) {
    return --left_ > 0 && now_us < sampled_us_ + idle_us ? 0 : sample(now_us);
  }
  size_t one_of(size_t count) { return dice_() % count; }

private:
  static constexpr uint64_t idle_us = 200'000;
  uint64_t sample(uint64_t now_us);

  std::minstd_rand dice_{std::random_device{}()};
  uint64_t left_ = 1, stride_ = 1, sampled_us_ = 0;
};

struct hot_key {
  bucket_id bucket = 0;
  std::string key;
  double per_second = 0;
};

/// Thread-safe.
class hot_keys {
public:
  static constexpr size_t key_bytes_max = 1024; ///< Longer keys are not counted.
  static constexpr size_t shown_per_bucket = 10, periods = 4;

  void add(bucket_id bucket, std::string_view key, uint64_t requests);
  /// Ends a period of this length. The rates are the means of the last `periods`.
  /// @returns the busiest keys of each bucket, within a few KB.
  std::vector<hot_key> end_period(double seconds);

private:
  struct use {
    uint64_t requests = 0;                    // In this period.
    std::array<double, periods> per_second{}; // In those before it, the newest first.
  };

  std::mutex mutex_;
  std::map<std::pair<bucket_id, std::string>, use> keys_;
};

} // namespace crema::gateway::resp
