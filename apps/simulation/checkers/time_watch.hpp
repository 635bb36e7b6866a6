// Do all nodes go by the right time as long as most of their clocks are right (protocol/link/cluster_time)?
#pragma once

#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/world/world.hpp"

#include <string>

namespace crema::simulation {

class time_watch {
public:
  /// Clocks that are this far apart may count as the same time, by way of others that they agree with.
  static constexpr uint64_t tolerance_ms = 5000;

  explicit time_watch(world& w) : w_(w) {}

  /// Reports what is wrong. To be called now and then, from the beginning until the faults end.
  void look(const fault_log& faults);
  /// Half of the members' clocks or more have been touched, as of the last look.
  bool is_excused() const { return excused_; }

private:
  world& w_;
  bool excused_ = false; // Most clocks were wrong once.
};

/// Whose time is further than that from the right one, in words; empty: nobody's.
std::string wrong_times(const world& w, uint64_t right_ms, uint64_t tolerance_ms);

} // namespace crema::simulation
