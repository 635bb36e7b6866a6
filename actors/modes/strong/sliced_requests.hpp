// Requests with scripts that take long run in slices, so that the other partitions of their shard go on meanwhile. The
// requests for the same partition wait in a line (docs/internals/strong.md, "Slow scripts").
//
// Invariant: while a request of a partition is paused, nothing else runs in that partition or changes its keys.
#pragma once

#include "base/types.hpp"
#include "commands/scripting/sliced_thread.hpp"
#include "messages/replica.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace crema {

class sliced_requests {
public:
  struct waiting {
    size_t source = 0;
    replica_op op;
    std::chrono::nanoseconds came{};
  };

  bool empty() const { return sliced_.empty(); }
  /// Does the partition have a request that is paused or waits?
  bool has(vnode_id id) const { return sliced_.count(id) > 0; }
  bool is_paused(vnode_id id) const { return has(id) && sliced_.at(id).thread != nullptr; }
  /// Each paused script may hold all the memory that a script may have, so there are few.
  bool may_start() const { return paused_ < paused_max; }

  void wait(waiting x) { sliced_[x.op.vnode()].behind.push_back(std::move(x)); }
  /// Runs the first slice of a request. @pre may_start(), and none of its partition is paused.
  void start(waiting x, std::function<void()> job);
  /// The partition whose turn it is; each comes in its turn. @pre !empty()
  vnode_id next_turn();
  /// Runs the next slice. @pre is_paused(id)
  void resume(vnode_id id);
  /// The first request of the line, if it may start now.
  std::optional<waiting> take(vnode_id id);
  /// Removes the requests that have waited since this time.
  std::vector<waiting> take_older(std::chrono::nanoseconds upto);
  /// Ends the paused request, of which nothing is done then. @returns it and all behind it.
  std::vector<waiting> cancel(vnode_id id);

private:
  static constexpr size_t paused_max = 4;
  struct line {
    std::unique_ptr<sliced_thread> thread; // Null: nothing is paused.
    waiting running;
    std::deque<waiting> behind;
  };
  void forget_if_empty(vnode_id id);

  std::map<vnode_id, line> sliced_;
  std::unique_ptr<sliced_thread> idle_;
  size_t paused_ = 0;
  vnode_id last_turn_{};
};

} // namespace crema
