// When the primaries of a shard write their next round.
//
// Clients that wait for their answers fall into two groups: one is being written while the other is collected. Each
// write then takes two rounds, and each round serves half of the clients. So the next round waits for those who were
// just answered, but for no longer than the last one took: beyond that two groups are faster. A lone client never
// waits, and if clients do not come back in time, nobody is waited for in the next rounds.
//
// No client waits for the entry in which a participant resolves a transaction. A round of its own would delay the next
// prepare, so the resolution waits a short time for a round that somebody needs.
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/modes/strong/log/sender_pace.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

namespace crema::protocol::strong {

class round_pace {
public:
  static constexpr std::chrono::milliseconds wait_max{2}, resolution_wait_max{10};
  static constexpr size_t rounds_without_wait = 16; ///< After a wait in vain.

  void on_write(node_id coordinator, lease_instant now) {
    ++waiting_;
    coordinators_.on_writes(coordinator, 1, now);
  }
  void on_resolution(lease_instant now) { resolutions_due_ = resolutions_due_.value_or(now + resolution_wait_max); }
  /// A read or a vote may depend on the next round.
  void on_awaited() { is_awaited_ = true; }
  size_t waiting_writes() const { return waiting_; }
  /// The writes that have waited are in it.
  void on_begun(lease_instant now) {
    if (waiting_ + in_round_ / 2 < expected_)
      unpaced_ = rounds_without_wait;
    in_round_ = std::exchange(waiting_, 0);
    expected_ = 0;
    began_ = now;
    coordinators_.on_begun(now);
    resolutions_due_.reset();
    is_awaited_ = false;
  }
  /// No round is under way.
  void on_ended(lease_instant now) {
    auto began = std::exchange(began_, std::nullopt);
    if (!began)
      return;
    coordinators_.on_ended(now);
    if (unpaced_ > 0) {
      --unpaced_;
      return;
    }
    expected_ = waiting_ + in_round_;
    until_ = now + std::min<std::chrono::nanoseconds>(now - *began, wait_max);
  }
  /// Nothing: the next round may begin. Else it may then, or when enough writes have come.
  std::optional<lease_instant> waits_until() const {
    if (waiting_ == 0)
      return is_awaited_ || began_ ? std::nullopt : resolutions_due_;
    return std::max(waiting_ < expected_ ? std::optional{until_} : std::nullopt, coordinators_.waits_until());
  }

private:
  size_t waiting_ = 0, in_round_ = 0, expected_ = 0, unpaced_ = 0;
  std::optional<lease_instant> began_; // The round that is under way.
  lease_instant until_{};
  std::optional<lease_instant> resolutions_due_;
  bool is_awaited_ = false;
  sender_pace coordinators_;
};

} // namespace crema::protocol::strong
