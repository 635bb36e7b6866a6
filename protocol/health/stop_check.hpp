// May the next node of a rolling restart stop now? It may when waiting would make its stop no safer. So a cluster that
// cannot spare any node, such as one of two, still gets a yes, with a warning.
#pragma once

#include "protocol/health/node_condition.hpp"
#include "protocol/link/disk_level.hpp"
#include "protocol/sync/sync_backlog.hpp"

namespace crema::protocol {

/// The reasons to wait; empty: there is none.
struct stop_check {
  std::string node;    ///< Only this node's own state, so that one absent member fails no probe of the others.
  std::string cluster; ///< The state of all members, this node among them.
  std::string warning; ///< The buckets that a stop interrupts in any case.
};

/// @param epochs of the peers that have a working link to this node.
stop_check check_stop(const ring& ring, const node_facts& facts, const node_condition& condition,
                      const std::map<node_id, uint64_t>& epochs, const backlog_report& backlog, const disk_view& disks);

} // namespace crema::protocol
