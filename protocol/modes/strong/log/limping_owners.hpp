// Which owners of a partition a primary leaves out because their disks would set the pace of all writes.
//
// The yardstick is the slowest of the `keep` quickest owners in sync, so those are never left out. Nobody is left out
// while a move of the partition could not end without the limping ones among its next owners.
#pragma once

#include "protocol/modes/strong/leases.hpp"
#include "protocol/modes/strong/roles.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace crema::protocol::strong {

class limping_owners {
public:
  /// `owners` and `in_sync` exclude the nodes whose disks are full.
  struct nodes {
    const std::set<node_id>& owners; ///< The next owners during a change; otherwise the current owners.
    const std::set<node_id>& in_sync;
    const std::set<node_id>& new_owners; ///< Owners that a change adds. None counts as limping.
  };

  /// @param keep the number of owners that must stay in sync; more than there are: no owner counts as limping.
  limping_owners(const lease_view& leases, const nodes& all, size_t keep, lease_instant now)
      : leases_(leases), new_owners_(all.new_owners) {
    const auto& in_sync = all.in_sync;
    if (keep > in_sync.size())
      return;
    std::vector<sync_times::duration> known;
    for (auto node : in_sync)
      if (auto took = leases.sync_times_of(node).recent; took.count() > 0 && leases.may_count_on(node, now))
        known.push_back(took);
    std::sort(known.begin(), known.end());
    if (keep > 0 && keep <= known.size())
      yardstick_ = known[keep - 1];
    auto is_left_out = [&](node_id x) { return in_sync.contains(x) ? is_to_be_dropped(x) : stays_out(x); };
    if (move_needs_all_owners(all.owners, keep, is_left_out))
      yardstick_ = {};
  }

  bool is_to_be_dropped(node_id node) const {
    auto took = time_of(node).recent;
    return took >= sync_times::limping_from && took > slower_times * yardstick_;
  }
  /// The threshold is half of that for dropping, so that an owner near it does not come and go.
  bool stays_out(node_id node) const { return 2 * time_of(node).held > slower_times * yardstick_; }

private:
  static constexpr int slower_times = 5;
  sync_times time_of(node_id node) const {
    return yardstick_.count() > 0 && !new_owners_.contains(node) ? leases_.sync_times_of(node) : sync_times{};
  }

  const lease_view& leases_;
  const std::set<node_id>& new_owners_;
  sync_times::duration yardstick_{}; // 0: not known.
};

} // namespace crema::protocol::strong
