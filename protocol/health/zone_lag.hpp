// How far each zone is behind, as one node sees it. That node knows the in-sync sets of all strong partitions, and in
// other buckets the writes to its own partitions.
#pragma once

#include "protocol/ring/ring.hpp"

#include <chrono>
#include <set>

namespace crema::protocol {

struct zone_standing {
  size_t members = 0, up = 0, primaries = 0;
  size_t not_in_sync = 0; ///< Replicas of strong partitions.
  /// The longest time for which one of its owners has lacked a write, or has been out of sync.
  std::chrono::nanoseconds lag{};
};

class zone_lag {
public:
  using time = std::chrono::nanoseconds; ///< Monotonic.

  void on_ring(const ring& known, time now);
  /// @param lags from lag_tracker::by_owner().
  std::map<std::string, zone_standing> by_zone(const ring& known, const std::set<node_id>& up,
                                               const std::map<node_id, time>& lags, time now) const;

private:
  struct strong_lag {
    size_t replicas = 0;
    time since{};
  };
  std::map<node_id, strong_lag> not_in_sync_;
};

} // namespace crema::protocol
