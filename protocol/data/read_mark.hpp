// Detects whether the concurrent reads of one session are causally consistent (docs/internals/causal.md).
//
// A value does not list the dependencies that all owners already had when it was written. A later read cannot miss
// those, but a concurrent one can: key A is read, then A and B are written in this order, then B is read.
#pragma once

#include "base/types.hpp"

#include <algorithm>
#include <cstdint>

namespace crema::protocol {

struct read_mark {
  uint64_t version = 0;  ///< Unchanged as long as the key's content is.
  timestamp written = 0; ///< The newest timestamp in the result. All its dependencies are older.
  timestamp settled = 0; ///< All owners had all writes up to this time before the read began.
  uint64_t moment = 0;   ///< Equal for reads that one replica made with no write between them.
};

/// The versions that a session has seen for the first time since some read was sent.
class seen_meanwhile {
public:
  void add(const read_mark& x) {
    if (x.written > newest_) {
      newest_apart_ = x.moment != moment_ ? newest_ : newest_apart_;
      newest_ = x.written;
      moment_ = x.moment;
    } else if (x.moment != moment_) {
      newest_apart_ = std::max(newest_apart_, x.written);
    }
  }
  /// True if one of these versions may depend on a write that the read `x` has missed.
  bool outdates(const read_mark& x) const { return (x.moment != moment_ ? newest_ : newest_apart_) > x.settled; }

private:
  timestamp newest_ = 0;
  uint64_t moment_ = 0;        // The moment at which `newest_` was read.
  timestamp newest_apart_ = 0; // The newest timestamp among the reads of other moments.
};

} // namespace crema::protocol
