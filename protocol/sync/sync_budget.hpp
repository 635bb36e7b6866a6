// Limits the rate of background transfers: catch-up, hinted handoff and refill. The rate of this token bucket starts
// low and doubles until client latency rises above its level without background work. It is then halved, and grows back
// in small steps (congestion control as in Jacobson 1988; additive increase, multiplicative decrease, Chiu and Jain
// 1989).
#pragma once

#include "protocol/link/failure_detector.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace crema::protocol {

class sync_budget {
public:
  static constexpr uint64_t steps = 64;   ///< The rate never falls below the maximum divided by this.
  static constexpr uint64_t first = 16;   ///< It begins with the maximum divided by this.
  static constexpr uint32_t whole = 1024; ///< The share that stands for 100 % of the maximum.
  /// Debt beyond this wait is forgiven, because the rate may have changed by then.
  static constexpr std::chrono::seconds wait_max{5};

  /// @param rate_max bytes per second.
  explicit sync_budget(uint64_t rate_max)
      : rate_max_(rate_max), rate_(std::max<uint64_t>(rate_max / first, 1)), bearable_(rate_max), advance_(rate_max) {}

  /// To be called at regular intervals. @param tail the latency_tail of the client requests since the last call.
  /// @param requests their number. @param working whether background data was moved meanwhile.
  void on_foreground(std::chrono::microseconds tail, uint64_t requests, bool working);

  /// Charges bytes that have been moved. @param rate_max a further bound: the rate that other nodes tolerate.
  /// @returns how long to wait before moving more.
  std::chrono::nanoseconds take(uint64_t bytes, monotonic now, uint64_t rate_max = UINT64_MAX);

  /// Transfers that clients wait for get an unpaced allowance of one second at the maximum rate. An interval without
  /// work renews it. @returns false if these bytes use it up, and must be charged with take().
  bool take_advance(uint64_t bytes) {
    advance_ -= std::min(advance_, bytes);
    return has_advance();
  }
  bool has_advance() const { return advance_ > 0; }

  uint64_t rate() const { return rate_; } ///< Bytes per second.
  /// The rate as a share of the maximum. Peers are sent this, because their maximum may differ.
  uint32_t share() const { return static_cast<uint32_t>(rate_ * whole / rate_max_); }
  /// The rate, capped at this share of the maximum. The cap is at least the minimum rate.
  uint64_t rate(uint32_t share) const {
    return std::min(rate_, std::max(step(), rate_max_ / whole * std::min(share, whole)));
  }

private:
  uint64_t step() const { return std::max<uint64_t>(rate_max_ / steps, 1); }
  void grow();

  uint64_t rate_max_;
  uint64_t rate_;
  uint64_t bearable_;       // The rate doubles up to this threshold, and grows by steps above it.
  uint64_t advance_;        // The bytes left of the unpaced allowance.
  unsigned deaf_ = 0;       // Latency reports that cannot halve the rate again, as they may predate the last halving.
  double quiet_micros_ = 0; // The baseline: a low estimate of the tail latency without background work. 0: unknown.
  monotonic free_at_{};     // The time by which all charged bytes are paid for.
};

} // namespace crema::protocol
