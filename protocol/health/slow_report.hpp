// Turns the verdicts on slow peers into the words of the status, and into facts about this node.
#pragma once

#include "protocol/link/slow_peers.hpp"
#include "protocol/modes/strong/leases.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::protocol {

struct slow_report {
  std::map<node_id, std::string> members; ///< The slow members, possibly this node, with the cause.
  std::set<node_id> avoided_by;           ///< The peers that go on without this node, if it has no majority besides.
  std::string links;                      ///< Not empty: leases fail on links that the cluster cannot do without.
  std::set<node_id> pausing{};            ///< The peers that keep pausing, and that this node cannot do without.
  std::map<node_id, slow_peers::monotonic> since{}; ///< When each of the members began to count as slow.

  /// Everything in one line. Empty: nothing is slow.
  std::string summary(const ring& known) const;
};

slow_report report_slow_peers(const ring& known, node_id self, const slow_peers& judge,
                              const std::map<node_id, slow_peers::verdict>& verdicts, const strong::lease_times& times,
                              slow_peers::monotonic now);

} // namespace crema::protocol
