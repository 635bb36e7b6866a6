// Lets the lanes of a node share packets and syncs. The thread of the links holds both back until each lane that has
// work has ended one turn, because that lane is likely to add to them. A lane that has nothing to do delays nobody.
//
// Invariant: output waits for at most one turn of each lane, and never for longer than wait_max.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>

namespace crema {

class output_gate {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// A lane that takes longer is blocked, or has no core.
  static constexpr std::chrono::milliseconds wait_max{5};

  // For the lanes, from any thread. @pre lane < 64
  void on_work(size_t lane) { busy_ |= bit_of(lane); }
  /// @returns true if the gate has opened, so that the thread of the links has to be woken.
  [[nodiscard]] bool on_turn_ended(size_t lane, bool has_work) {
    if (!has_work)
      busy_ &= ~bit_of(lane);
    if (!is_closed_)
      return false;
    passed_ |= bit_of(lane);
    return !awaits_lane();
  }

  /// For the thread of the links, while it has output. @returns the latest time at which the gate opens, if it is
  /// closed.
  std::optional<time_point> holds_until(time_point now) {
    if (!is_closed_ && busy_ != 0) {
      passed_ = 0;
      until_ = now + wait_max;
      is_closed_ = true;
    }
    if (is_closed_ && now < until_ && awaits_lane())
      return until_;
    is_closed_ = false;
    return std::nullopt;
  }

private:
  static uint64_t bit_of(size_t lane) { return uint64_t{1} << lane; }
  bool awaits_lane() const { return (busy_ & ~passed_) != 0; }

  std::atomic<uint64_t> busy_{0}, passed_{0}; // The latter have ended a turn since the gate closed.
  std::atomic<bool> is_closed_{false};
  time_point until_{};
};

} // namespace crema
