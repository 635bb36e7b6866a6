// Which owners of a partition a primary leaves out because their disks would set the pace of all writes.
//
// The yardstick is the slowest of the `keep` quickest owners in sync, so those are never left out.
#pragma once

#include "protocol/modes/strong/leases.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace crema::protocol::strong {

class limping_owners {
public:
  /// @param keep the number of owners that must stay in sync; more than there are: no owner counts as limping.
  limping_owners(const lease_view& leases, const std::set<node_id>& in_sync, size_t keep, lease_instant now)
      : leases_(leases) {
    if (keep > in_sync.size())
      return;
    std::vector<sync_times::duration> known;
    for (auto node : in_sync)
      if (auto took = leases.sync_times_of(node).recent; took.count() > 0 && leases.may_count_on(node, now))
        known.push_back(took);
    std::sort(known.begin(), known.end());
    if (keep > 0 && keep <= known.size())
      yardstick_ = known[keep - 1];
  }

  bool is_to_be_dropped(node_id node) const {
    auto took = time_of(node).recent;
    return took >= sync_times::limping_from && took > slower_times * yardstick_;
  }
  /// The threshold is half of that for dropping, so that an owner near it does not come and go.
  bool stays_out(node_id node) const { return 2 * time_of(node).held > slower_times * yardstick_; }

private:
  static constexpr int slower_times = 5;
  sync_times time_of(node_id node) const { return yardstick_.count() > 0 ? leases_.sync_times_of(node) : sync_times{}; }

  const lease_view& leases_;
  sync_times::duration yardstick_{}; // 0: not known.
};

} // namespace crema::protocol::strong
