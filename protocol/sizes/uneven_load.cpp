#include "protocol/sizes/uneven_load.hpp"

#include <cmath>

namespace crema::protocol {

std::vector<std::string> uneven_load(const ring& known, const cluster_sizes& sizes, bool slots_by_owner) {
  constexpr double requests_per_second_min = 50, fair_shares_max = 1.5;
  double weights = 0;
  for (const auto& m : known.members)
    weights += sizes.requests_by_node.count(m.id) > 0 ? m.weight : 0;
  std::vector<std::string> notes;
  for (const auto& [node, rates] : sizes.requests_by_node)
    for (const auto& [id, rate] : rates) {
      const auto* m = known.find(node);
      const auto* b = known.find_bucket(id);
      if (m == nullptr || b == nullptr || b->in_one_partition || rate < requests_per_second_min)
        continue;
      auto share = rate / sizes.requests_per_second.at(id);
      if (share > 0.5 && share * weights > fair_shares_max * m->weight)
        notes.push_back(m->name + " takes " + std::to_string(std::lround(100 * share)) +
                        " % of the requests to bucket " + b->name + ": spread the clients over all nodes" +
                        (slots_by_owner ? ", and look for a hot key or hash tag"
                         : b->db == 0   ? ". Cluster-aware clients need `CONFIG SET cluster-clients owners`"
                                        : ""));
    }
  return notes;
}

} // namespace crema::protocol
