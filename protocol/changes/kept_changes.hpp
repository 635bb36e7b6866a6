// How much of a log is kept for the change feed. Log entries have no times, so a replica notes now and then where its
// log ends. A restart forgets these notes, and the entries from before it then count as new.
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/ring/bucket.hpp"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

namespace crema::protocol {

/// The limits for one replica.
struct change_limits {
  std::chrono::seconds time{}; ///< 0: nothing is kept.
  uint64_t bytes = 0;

  bool is_on() const { return time.count() != 0; }
};

/// Divides keep_changes_bytes among the replicas of one bucket in one shard. Each has an equal share, and a busy one
/// can use what the others leave.
class change_budget {
public:
  change_budget(const bucket& of, uint32_t ring_partitions)
      : time_(of.keep_changes_s),
        share_(static_cast<int64_t>(of.kept_bytes() / of.partitions_in_use(ring_partitions))) {}

  /// Call it for each replica, before limits_for().
  void add(uint64_t log_bytes) { unused_ += share_ - static_cast<int64_t>(log_bytes); }
  change_limits limits_for(uint64_t log_bytes) const {
    return {time_, static_cast<uint64_t>(std::max(share_, static_cast<int64_t>(log_bytes) + unused_))};
  }

private:
  std::chrono::seconds time_;
  int64_t share_, unused_ = 0;
};

/// Earlier ends of a log, the oldest first. @tparam End a position or a clock.
template <class End>
class log_ends {
public:
  /// Entries are kept for at most one such part of the limits longer than is needed.
  static constexpr int parts = 16;

  bool empty() const { return ends_.empty(); }
  const End& newest() const { return ends_.back().second; }
  /// True if the last note is old enough for another one.
  bool is_due(lease_instant now, std::chrono::nanoseconds kept) const {
    return ends_.empty() || now >= ends_.back().first + kept / parts;
  }
  /// Says that all entries up to `end` were written before `now`.
  void note(lease_instant now, End end) {
    if (ends_.empty() || newest() != end)
      ends_.emplace_back(now, std::move(end));
  }
  /// Moves expired() past the notes that are older than `kept`.
  void age(lease_instant now, std::chrono::nanoseconds kept) {
    while (!ends_.empty() && ends_.front().first + kept <= now)
      expire_oldest();
  }
  /// @pre !empty()
  void expire_oldest() {
    expired_ = std::move(ends_.front().second);
    ends_.pop_front();
  }
  /// The entries up to this end are not kept any more.
  const End& expired() const { return expired_; }

private:
  std::deque<std::pair<lease_instant, End>> ends_;
  End expired_{};
};

} // namespace crema::protocol
