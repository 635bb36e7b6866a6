// A hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", OPODIS 2014, §3): each new timestamp is above all
// that were given or observed before, whatever the wall clocks say. Timestamps only order writes. So one from the far
// future does no harm once every node has observed it: all later writes are above it.
//
// Releases that speak version 13 refuse such a time, unless they have observed it before. While one of them is linked,
// every node does the same (node_env::time_limit).
#pragma once

#include "base/types.hpp"

#include <chrono>

namespace crema::protocol {

class hybrid_clock {
public:
  static constexpr std::chrono::microseconds default_drift_max = std::chrono::seconds{60};

  /// Wall clocks are capped at this, in the year 2099, which leaves room for later timestamps above any that was given.
  static constexpr uint64_t wall_max = 4'100'000'000'000'000;
  /// Pass this as the wall clock to observe() and ahead() to accept every timestamp that a node can give (year 2106).
  static constexpr uint64_t any_time = 4'300'000'000'000'000;

  explicit hybrid_clock(std::chrono::microseconds drift_max = default_drift_max) : drift_max_(drift_max) {}

  /// A timestamp above every one given or observed before, and not below the wall clock.
  /// @param wall_micros the local wall clock, microseconds since 1970; may jump in either direction.
  timestamp now(uint64_t wall_micros);

  /// Advances the clock to a timestamp from another node.
  /// @returns false, and changes nothing, if it is the newest and more than the drift bound ahead of `wall_micros`.
  bool observe(timestamp remote, uint64_t wall_micros);

  /// True if now() would be more than the drift bound ahead of `wall_micros`, as after the wall clock was set back.
  /// Other nodes may then refuse this clock's timestamps.
  bool ahead(uint64_t wall_micros) const { return too_far(latest_ + 1, wall_micros); }

  /// The newest timestamp given or observed.
  timestamp latest() const { return latest_; }

private:
  bool too_far(timestamp t, uint64_t wall_micros) const;

  std::chrono::microseconds drift_max_;
  timestamp latest_ = 0;
};

} // namespace crema::protocol
