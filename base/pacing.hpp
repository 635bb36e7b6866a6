// Passes over a convergent object charge their work here, so that their thread can pause them or give them up.
// Unlike a pause_point(), a charge may throw, and other writes run during its pause.
#pragma once

#include "base/work_meter.hpp"

#include <utility>

namespace crema {

/// While it exists, the passes of its thread charge `meter`, which may pause or throw. Code that must not be
/// interrupted, such as the effects of a write and the store's merges, sets a null meter.
class pacing {
public:
  explicit pacing(work_meter* meter) : outer_(std::exchange(current, meter)) {}
  ~pacing() { current = outer_; }
  pacing(const pacing&) = delete;
  pacing& operator=(const pacing&) = delete;

  static void charge(uint64_t units) {
    if (current != nullptr)
      current->charge(units);
  }

private:
  static inline thread_local work_meter* current = nullptr;
  work_meter* outer_;
};

/// Passes the work of commands and trees on to pacing::charge().
class paced_meter final : public work_meter {
  void on_step(uint64_t units) override { pacing::charge(units); }
};

} // namespace crema
