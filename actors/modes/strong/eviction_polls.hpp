// The writes of one shard can require evictions on another, and then wait for them. Shards learn of both from the
// budget_board, so they look at it often for a while after a budget was urgent.
#pragma once

#include "actors/modes/strong/held_partitions.hpp"

#include <chrono>
#include <optional>
#include <vector>

namespace crema {

class eviction_polls {
public:
  void on_urgent(lease_instant now) {
    until_ = now + duration;
    due_ = due_.value_or(now);
  }
  std::optional<lease_instant> due() const { return due_; }
  /// True if a poll is due. The next one is then scheduled.
  bool take(lease_instant now) {
    if (!due_ || now < *due_)
      return false;
    due_ = now < until_ ? std::optional<lease_instant>{now + interval} : std::nullopt;
    return true;
  }
  /// Updates the budgets of the busy partitions. If one is urgent, or at a poll, returns the shard's partitions that
  /// the board lists as urgent, with their budgets updated too.
  std::vector<held_partition*> urgent_partitions(const node_env& env, const held_partitions& held, bool is_poll);

private:
  static constexpr std::chrono::milliseconds interval{2}, duration{100};

  std::optional<lease_instant> due_;
  lease_instant until_{};
};

} // namespace crema
