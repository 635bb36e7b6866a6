// Places large partitions so that disks fill evenly. claim() balances numbers of partitions, which is not enough when
// one partition holds a whole db.
//
// A large partition trades an owner with another partition, or its whole row if there are replica groups:
//
//   p7, 9 GB: n1 n2 n3        p7: n1 n4 n3
//   p8, 1 MB: n5 n4 n1   ->   p8: n5 n2 n1
//
// Invariant: every member keeps its number of partitions at every position of the rows, and the first k owners of a
// partition are spread over hosts and zones as evenly as before. So the table is still one that claim() accepts.
#pragma once

#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_draft.hpp"

namespace crema::protocol {

/// Makes the trades that lower the sum of the members' squared bytes per weight. A trade that needs a further copy must
/// narrow a gap between two members by more than a tenth of the mean, so small differences move nothing.
/// @param next the table that claim() has dealt to the staying members of `draft`.
/// @param has_copysets whole rows are traded, as with groups.
ring_table balance_bytes(const ring& now, ring_table next, const topology_draft& draft, const bytes_by_vnode& bytes,
                         bool has_copysets = false);

} // namespace crema::protocol
