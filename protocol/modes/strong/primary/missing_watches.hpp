// Versions for watched keys that do not exist. A key that is written and removed again leaves no trace in the store, so
// the primary gives a missing key a version in memory, and forgets it when the key changes. To forget it earlier is
// safe, because EXEC then does nothing. But a transaction can commit only if all its keys are remembered together, so
// versions go by their age, and not by their number. The primary does not learn when a client stops watching.
#pragma once

#include "base/tunable.hpp"
#include "base/types.hpp"

#include <unordered_map>

namespace crema::protocol::strong {

class missing_watches {
public:
  /// Up to so many keys are kept for any time: in one partition of many, and in a whole bucket.
  static constexpr tunable<size_t> few_in_partition{1000, 1, 3}, few_in_bucket{100'000, 1, 3};
  /// Among more keys, a new one displaces those that nobody has asked for in this time.
  static constexpr tunable_time age_max{std::chrono::seconds{30}, 0, 100};
  /// More than fit into one transaction. Beyond it all keys are forgotten.
  static constexpr tunable<size_t> keys_max{1'500'000, 3, 8};

  /// @param fresh the version for a key that has none. It is higher than all earlier ones.
  timestamp version_of(uint64_t key_hash, timestamp fresh, uint64_t now_ms, bool is_whole_bucket);
  void on_changed(uint64_t key_hash) { keys_.erase(key_hash); }
  size_t size() const { return keys_.size(); }

private:
  struct watch {
    timestamp version{};
    uint64_t asked_ms = 0;
  };

  void forget_old(uint64_t now_ms);

  std::unordered_map<uint64_t, watch> keys_;
  uint64_t swept_ms_ = 0;
};

} // namespace crema::protocol::strong
