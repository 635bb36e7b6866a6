// Chooses the partitions that a tick of a shard visits, so that idle ones cost next to nothing.
//
// A partition's timers all begin with an event. So one that has been idle for some time is visited again after a
// quarter of that time, which makes a timer at most a quarter late. Invariant: each partition is visited at the first
// tick after an event, and at least every `pause_max` ticks.
#pragma once

#include "base/tunable.hpp"
#include "base/types.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace crema::protocol::strong {

class tick_schedule {
public:
  static constexpr tunable<uint64_t> pause_max{300, 2, 30};
  /// The state of one partition. It stays with the partition, so that an event needs no search.
  struct entry {
    uint64_t idle_since = 0, due = 0; ///< Ticks. 0: an event has come since the last visit; it is not scheduled.
  };

  void on_event(vnode_id id, entry& x) {
    x.idle_since = 0;
    if (x.due != tick_ + 1)
      schedule(id, x, tick_ + 1);
  }
  void remove(vnode_id id, const entry& x) { due_.erase({x.due, id}); }

  /// Begins the next tick. @returns the partitions to visit. Each needs a call of on_visited().
  /// @param now the time in ticks, so that those count too which a stalled shard has missed.
  std::vector<vnode_id> next_tick(uint64_t now) {
    tick_ = std::max(tick_ + 1, now);
    std::vector<vnode_id> ids;
    for (auto x = due_.begin(); x != due_.end() && x->first <= tick_; ++x)
      ids.push_back(x->second);
    return ids;
  }
  /// @param ticks_left until the partition has work that no event will announce.
  void on_visited(vnode_id id, entry& x, uint64_t ticks_left) {
    x.idle_since = x.idle_since != 0 ? x.idle_since : tick_;
    auto pause = std::min({(tick_ - x.idle_since) / 4, ticks_left, pause_max()});
    schedule(id, x, tick_ + std::max<uint64_t>(pause, 1));
  }

private:
  void schedule(vnode_id id, entry& x, uint64_t at) {
    remove(id, x);
    due_.emplace(x.due = at, id);
  }

  uint64_t tick_ = 0;
  std::set<std::pair<uint64_t, vnode_id>> due_;
};

} // namespace crema::protocol::strong
