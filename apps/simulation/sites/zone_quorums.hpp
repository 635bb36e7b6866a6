// The guarantee of local quorums: two of them overlap if their coordinators are in one zone.
#pragma once

#include "apps/simulation/checkers/model.hpp"

namespace crema::simulation {

/// True if a default read must return all default writes, or all those through its zone.
bool quorums_overlap(const protocol::bucket& b, const protocol::quorums& x);

/// The number of owners that a level needs in any zone.
uint32_t least_owners(const protocol::quorum_level& level, uint32_t n, uint32_t by_default);
/// True for a write whose client has chosen W and not R. Its read promises no more than a read with R = W.
bool may_read_with_w(const client_request& x);
/// As least_owners(), for the read of any request.
uint32_t least_owners_read(const client_request& x, uint32_t n, uint32_t r);

/// The read or the write quorum of an operation.
struct quorum_of {
  const operation& op;
  bool reads;
};

/// True if both were local quorums of one zone in a strict bucket. If the owners have changed in between, the bucket's
/// own quorums must be local too, because a change preserves only those.
bool meet_in_zone(const evidence& e, const key_model& k, quorum_of earlier, quorum_of later);

/// True if a default read meets a default write in whichever zones they are: the bucket's quorums overlapped all the
/// time, and one of the two was not local.
bool defaults_meet(const evidence& e, const key_model& k, const operation& write, const operation& read);

} // namespace crema::simulation
