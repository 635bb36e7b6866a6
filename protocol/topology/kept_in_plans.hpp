// The rules by which a plan keeps or ends the rows of ring::kept. A row stays while it waits for a vacated member, or
// for room after a sharding, so the plan waits for neither.
#pragma once

#include "protocol/topology/topology_draft.hpp"

namespace crema::protocol {

/// The exceptions to the plan's table `next`. Members that stay take the places of departing ones.
kept_rows rows_kept_by_plan(const ring& now, const topology_draft& draft, const ring_table& next);

/// `table` with the bucket's kept rows. If there are any, one of them also stands in for the bucket's unused
/// partitions.
ring_table table_of_bucket(const ring& now, const bucket& b, ring_table table, const kept_rows& kept);

/// The number of partitions with a kept row whose owners are all gone among `members`.
uint32_t kept_rows_lost(const ring& now, const std::vector<member>& members);

} // namespace crema::protocol
