// Bounds work that runs on a thread which serves other clients too, and cannot be paused there.
#pragma once

#include "base/work_meter.hpp"

namespace crema {

/// Calls `work(meter)`. @returns false if the meter has ended it with an exception, after `units_max`.
template <class Work>
[[nodiscard]] bool within_work_limit(Work work, uint64_t units_max = 50'000'000) {
  struct exceeded {};
  struct limited_meter final : work_meter {
    uint64_t limit = 0;
    void on_step(uint64_t /*units*/) override {
      if (spent() > limit)
        throw exceeded{};
    }
  } meter;
  meter.limit = units_max;
  try {
    work(static_cast<work_meter&>(meter));
    return true;
  } catch (const exceeded&) {
    return false;
  }
}

} // namespace crema
