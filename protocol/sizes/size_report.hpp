// The data and the load of one node, as it reports them on request (docs/internals/membership.md, "Sizes").
#pragma once

#include "base/types.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace crema::protocol {

struct vnode_size {
  vnode_id vnode;
  uint64_t keys = 0;
  uint64_t bytes = 0; ///< Before compression.
};

struct size_report {
  std::vector<vnode_size> vnodes;                  ///< All counted strong vnodes, and a sample of the others.
  std::map<bucket_id, double> requests_per_second; ///< The requests that the node coordinates.
  /// For plans that give members up (topology/plan_losses.hpp): the leaderless vnodes that the node has whole, and the
  /// newest epoch that it knows or has voted for.
  std::vector<vnode_id> complete{};
  uint64_t epoch_voted = 0;

  void add(const size_report& x) {
    vnodes.insert(vnodes.end(), x.vnodes.begin(), x.vnodes.end());
    complete.insert(complete.end(), x.complete.begin(), x.complete.end());
    for (const auto& [bucket, rate] : x.requests_per_second)
      requests_per_second[bucket] += rate;
  }
};

/// The bytes of one copy of each partition of each bucket. A missing entry counts as 0.
using bytes_by_vnode = std::map<vnode_id, uint64_t>;

struct cluster_sizes;

} // namespace crema::protocol
