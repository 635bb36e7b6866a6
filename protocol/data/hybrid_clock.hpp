// A hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", OPODIS 2014, §3): what is given or observed later
// has a larger time, whatever the wall clocks say. Times put writes in order, and nothing else depends on them. So one
// from the far future does no harm once every node has observed it: all later writes are above it.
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

  /// No wall clock is believed beyond this, in the year 2099. So there is room for later writes above any time given.
  static constexpr uint64_t wall_max = 4'100'000'000'000'000;
  /// In place of a wall clock for observe() and ahead(): any time is taken that a node may have given. In the year
  /// 2106.
  static constexpr uint64_t any_time = 4'300'000'000'000'000;

  explicit hybrid_clock(std::chrono::microseconds drift_max = default_drift_max) : drift_max_(drift_max) {}

  /// A timestamp above every one given or observed before, and not below the wall clock.
  /// @param wall_micros the local wall clock, microseconds since 1970; may jump in either direction.
  timestamp now(uint64_t wall_micros);

  /// Takes note of a timestamp from elsewhere.
  /// @returns false, and changes nothing, if it is the newest and more than the drift bound ahead of `wall_micros`.
  bool observe(timestamp remote, uint64_t wall_micros);

  /// Would now() give a time more than the drift bound ahead of `wall_micros`? So it is when the wall clock was set
  /// back: then others may refuse what is given.
  bool ahead(uint64_t wall_micros) const { return too_far(latest_ + 1, wall_micros); }

  /// The newest timestamp given or observed.
  timestamp latest() const { return latest_; }

private:
  bool too_far(timestamp t, uint64_t wall_micros) const;

  std::chrono::microseconds drift_max_;
  timestamp latest_ = 0;
};

} // namespace crema::protocol
