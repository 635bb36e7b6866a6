#include "apps/simulation/checkers/refill_watch.hpp"

namespace crema::simulation {

refill_watch::refill_watch(const storage::store& before) {
  auto records = records_of(before);
  for (const auto& x : vnodes_of(before))
    if (records[x.id].role == protocol::vnode_role::owner)
      owned_.emplace(x.id, x);
}

std::map<vnode_id, dot> refill_watch::lost_writes(const storage::store& after) const {
  std::map<vnode_id, dot> lost;
  for (const auto& x : vnodes_of(after)) {
    auto old = owned_.find(x.id);
    if (old == owned_.end() || old->second.place == x.place)
      continue;
    if (auto missing = old->second.clock.missing_from(x.clock); !missing.empty())
      lost.emplace(x.id, dot{missing.front().replica, missing.front().first});
  }
  return lost;
}

} // namespace crema::simulation
