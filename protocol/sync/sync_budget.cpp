#include "protocol/sync/sync_budget.hpp"

#include <algorithm>
#include <cmath>

namespace crema::protocol {

namespace {
constexpr uint64_t requests_min = 10;    // Fewer requests say nothing about the load.
constexpr double requests_enough = 1000; // The tail of fewer requests varies by chance, so more is tolerated.
constexpr double tolerated = 1.5;        // A latency above this multiple of the baseline halves the rate.
constexpr double fall = 0.3;             // The baseline moves this part of the way to a lower sample.
constexpr double fall_working = 0.1;     // The same during background work, when such low samples are rarer.
constexpr double rise = 1.1;             // A higher sample raises the baseline by at most this factor.
constexpr double rise_working = 1.025;   // The same during work at the minimum rate, which cannot be the cause.
constexpr unsigned lag = 2;              // Calls until all nodes use a new rate, and clients feel it.
} // namespace

void sync_budget::on_foreground(std::chrono::microseconds tail, uint64_t requests, bool working) {
  if (!working) { // The next transfer starts at a low rate again.
    rate_ = std::min(rate_, std::max<uint64_t>(rate_max_ / first, 1));
    bearable_ = std::min(rate_max_, bearable_ + step());
    advance_ = rate_max_;
  }
  if (requests < requests_min) // There are no clients to protect.
    return working ? grow() : void();
  auto micros = static_cast<double>(tail.count());
  if (quiet_micros_ == 0)
    quiet_micros_ = micros;
  else if (micros < quiet_micros_)
    quiet_micros_ += (micros - quiet_micros_) * (working ? fall_working : fall);
  else if (!working || rate_ == step())
    quiet_micros_ = std::min(micros, quiet_micros_ * (working ? rise_working : rise));
  if (!working)
    return;
  auto chance = std::sqrt(std::max(requests_enough / static_cast<double>(requests), 1.0));
  if (micros <= tolerated * chance * quiet_micros_) {
    grow();
  } else if (deaf_ == 0) {
    bearable_ = rate_ = std::max(step(), rate_ / 2);
    deaf_ = lag + 1;
  }
  deaf_ -= deaf_ > 0 ? 1 : 0;
}

void sync_budget::grow() {
  auto more = rate_ < bearable_ ? std::min(rate_, bearable_ - rate_) : step();
  rate_ = std::min(rate_max_, rate_ + more);
}

std::chrono::nanoseconds sync_budget::take(uint64_t bytes, monotonic now, uint64_t rate_max) {
  auto rate = std::max<uint64_t>(std::min(rate_, rate_max), 1);
  std::chrono::duration<double> cost{static_cast<double>(bytes) / static_cast<double>(rate)};
  cost = std::min<std::chrono::duration<double>>(cost, wait_max);
  free_at_ = std::min(std::max(free_at_, now) + std::chrono::duration_cast<monotonic>(cost), now + wait_max);
  return free_at_ - now;
}

} // namespace crema::protocol
