// The timestamps that a shard assigns. None is assigned twice, even after a restart or the loss of the disk.
#pragma once

#include "actors/node_env.hpp"
#include "actors/replica/group_commit.hpp"
#include "protocol/data/applied_times.hpp"
#include "protocol/data/hybrid_clock.hpp"

namespace crema {

class shard_clock {
public:
  static constexpr size_t shards_max = 64;

  /// Starts above the bounds that all shards of this node have persisted.
  shard_clock(env_ptr env, group_commit& commit, size_t index);

  protocol::hybrid_clock& hybrid() { return clock_; }
  protocol::applied_times& applied() { return times_; }
  timestamp latest() const { return clock_.latest(); }
  /// @returns false if the time is too far in the future.
  bool observe(timestamp time) { return clock_.observe(time, env_->time_limit()); }
  /// Persists a bound above this time, from which a restart continues.
  void reserve_time(timestamp time);
  void reserve_latest() { reserve_time(latest()); }
  void note_stored_time(timestamp time);
  /// The newest time that was stored although it is too far ahead; 0 if there is none.
  timestamp stored_time() const { return stored_time_; }
  void pass(timestamp time);
  /// True if what the shard assigns is later than any time that this node ever announced.
  bool keeps_time() const { return keeps_time_; }
  void note_nothing_announced() { keeps_time_ = true; }

private:
  void put_time(std::string_view name, timestamp time);

  env_ptr env_;
  group_commit& commit_;
  size_t index_;
  protocol::hybrid_clock clock_;
  protocol::applied_times times_{0};
  timestamp time_bound_ = 0, stored_time_ = 0; // Both are persisted.
  bool keeps_time_ = false;
};

} // namespace crema
