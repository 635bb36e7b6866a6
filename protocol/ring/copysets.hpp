// Copysets: a table in which each member shares its partitions with few others, so that its batches stay large however
// many members there are (docs/internals/membership.md). Unlike replica groups, copysets are not stored in the ring.
#pragma once

#include "protocol/ring/ring.hpp"

namespace crema::protocol {

/// A young cluster with more data than this forms copysets only at the request of an operator.
constexpr uint64_t young_cluster_bytes_max = uint64_t{16} << 20;

/// Divides the members into sets of `owners_per_partition`, of which the last also takes the remainder, and gives each
/// partition to one set. A partition keeps its first owner unless the balance forbids it.
///
/// The table has the balance and the spread over hosts and zones of claim(), and departs from the sets where these
/// require it. It may move more than claim() would.
/// @pre as for claim(), and `old` has a row for each partition.
ring_table claim_copysets(const ring_table& old, const std::vector<member>& members, uint32_t owners_per_partition);

/// The number of pairs of members that share a partition.
size_t sharing_pairs(const ring_table& table);
/// True if the table with copysets has over a quarter fewer such pairs, which is worth a move.
bool has_fewer_peers(const ring_table& with_copysets, const ring_table& other);
/// True if a ring at rest would gain from copysets. False above 1,024 partitions, where finding out takes too long.
bool lacks_copysets(const ring& now);

} // namespace crema::protocol
