#include "actors/modes/strong/eviction_polls.hpp"

namespace crema {

std::vector<held_partition*> eviction_polls::urgent_partitions(const node_env& env, const held_partitions& held,
                                                               bool is_poll) {
  auto is_urgent = false;
  for (auto* x : held.busy) {
    x->follow_budget(env);
    is_urgent = is_urgent || x->partition->settings().budget.is_urgent;
  }
  if (is_urgent)
    on_urgent(env.own_time());
  else if (!is_poll)
    return {};
  std::vector<held_partition*> urgent;
  for (auto id : env.shared->budgets.urgent_partitions())
    if (auto* x = held.find(id)) {
      x->follow_budget(env);
      urgent.push_back(x);
    }
  return urgent;
}

} // namespace crema
