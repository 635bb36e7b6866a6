// Counts the work of one request, so that whoever runs the request can pause it or end it. A unit is about a nanosecond
// of CPU time. Work is charged where it is done: when records are read, bytes copied, patterns matched and replies
// built. So a command that uses these parts is metered without doing anything.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace crema {

class work_meter {
public:
  /// on_step() is called whenever at least this much work has been charged.
  static constexpr uint64_t step_units = 20'000;

  work_meter() = default;
  /// @param step is used instead of step_units if it is smaller.
  explicit work_meter(uint64_t step) : step_(std::min(step, step_units)) {}
  virtual ~work_meter() = default;

  /// Each of these may pause the request, or throw. Charge work before it is done, if its size is known.
  void charge(uint64_t units) {
    if ((open_ += units) >= step_)
      end_step();
  }
  /// For bytes that are copied, compared or hashed.
  void charge_bytes(size_t bytes) { charge(bytes / 4); }
  /// For elements that are allocated, or looked up in memory.
  void charge_items(size_t count = 1) { charge(uint64_t{200} * count); }

  uint64_t spent() const { return ended_ + open_; }

protected:
  /// @param units the work since the last call. By itself a meter only counts.
  virtual void on_step(uint64_t /*units*/) {}

private:
  void end_step() {
    ended_ += open_;
    on_step(std::exchange(open_, 0));
  }

  uint64_t step_ = step_units, ended_ = 0, open_ = 0;
};

} // namespace crema
