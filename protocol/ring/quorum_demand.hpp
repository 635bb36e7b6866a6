// The answers that a request needs from one set of owners, given its own levels and the bucket's numbers.
//
// A local quorum is a majority of the owners in the coordinator's zone, or of all owners if that zone has none. While
// the owners change, each table counts by the zones for which it was dealt.
//
// Invariant: any two strict local quorums of one table and one zone share an owner (docs/internals/sites.md, rule S3).
#pragma once

#include "protocol/ring/ring.hpp"

namespace crema::protocol {

struct quorum_demand {
  uint32_t required = 0;        ///< R or W.
  uint32_t required_owners = 0; ///< PR or PW.
  zone_demand zone{};
};

/// The owners of one partition, as one coordinator sees them.
struct owner_set {
  const ring& in;
  const bucket& of;
  node_id coordinator{};
  const std::vector<node_id>& nodes; ///< In any order, which zone_demand::remote then follows.
  bool is_beside = false;            ///< They are the next or the former owners.
};

/// A number beyond the size of the set stands for all of it, because N may have shrunk since the client asked.
/// The bucket's pr or pw applies if the request has none, but never exceeds the request's R or W.
quorum_demand read_demand(const owner_set& owners, quorum_level r = {}, quorum_level pr = {});
quorum_demand write_demand(const owner_set& owners, quorum_level w = {}, quorum_level pw = {});

/// R and PR of a request.
struct read_levels {
  quorum_level r, pr;
};

/// The levels to which the read of a write falls back, so that the client needs no more nodes than it has chosen with
/// `w` and `pw`. A level that the client gave for the read stays. @returns nothing if no level would change.
std::optional<read_levels> read_levels_within_write(const owner_set& owners, read_levels read, quorum_level w,
                                                    quorum_level pw);

} // namespace crema::protocol
