// A repair of damaged data changes keys without a write, so the log of a leaderless partition would not tell the feed's
// consumers of it. The owner therefore closes a dot of a reserved replica id, which reaches the other owners like any
// closed dot. A cursor that meets a new one is too old.
#pragma once

#include "protocol/data/dot_clock.hpp"

namespace crema::protocol {

/// These bits are stored in clocks.
constexpr replica_id repair_id_bits = replica_id{UINT32_MAX} << 32;

constexpr bool is_repair_id(replica_id x) { return (x & repair_id_bits) == repair_id_bits; }

inline dot next_repair_mark(replica_id self, const dot_clock& clock) {
  return {self | repair_id_bits, clock.highest(self | repair_id_bits) + 1};
}

} // namespace crema::protocol
