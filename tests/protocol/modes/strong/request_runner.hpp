// What the scheduler of a shard does for one partition, without budgets and slices.
#pragma once

#include "protocol/modes/strong/partition.hpp"
#include "protocol/modes/strong/primary/waiting_requests.hpp"

namespace crema::protocol::strong {

class request_runner {
public:
  void run(partition& x, client_command command, wall_time wall, lease_instant now) {
    waiting_.add({{}, std::move(command), 0, now}, wait_reason::lease);
    go_on(x, wall, now);
  }

  /// Runs what can run. Requests that have waited for too long, or for a former primary, get no answer.
  void go_on(partition& x, wall_time wall, lease_instant now) {
    waiting_.take_overdue(now);
    auto* leader = x.leading();
    if (leader == nullptr)
      waiting_ = {};
    while (leader != nullptr) {
      while (leader->has_transaction_work() && leader->may_begin(now)) {
        request_budget budget;
        leader->step_transactions(wall, now, budget);
      }
      for (auto id : leader->locks().take_released())
        waiting_.release(id, wait_reason::lock);
      for (auto id : leader->home().take_released())
        waiting_.release(id, wait_reason::attempt);
      for (auto id : leader->take_released())
        waiting_.release(id, wait_reason::older_client);
      for (auto id : leader->take_released_moves())
        waiting_.release(id, wait_reason::move);
      if (!waiting_.has_line({}) || !leader->may_begin(now))
        return;
      if (waiting_.first({}).reason == wait_reason::eviction && leader->holds_writes())
        return;
      auto next = waiting_.take_first({});
      request_budget budget;
      if (auto reason = leader->try_run(next.command, wall, now, budget))
        waiting_.add(std::move(next), *reason);
    }
  }

private:
  waiting_requests waiting_;
};

/// Sends the pages of catch-ups that the window has room for, as a shard does.
inline void send_pages(partition& x, catch_up_turns& turns, lease_instant now, const partition::send_fn& send) {
  if (x.leading() == nullptr)
    return;
  auto& leader = x.leading()->leader();
  for (leader.ask_for_turns(turns, {}); turns.is_due(now); leader.ask_for_turns(turns, {}))
    turns.run(now, [&](node_id to, vnode_id, copy_window& window) { return leader.send_page(to, window, now, send); });
}

} // namespace crema::protocol::strong
