// What tells whether reads that were made side by side fit together, in buckets with sessions
// (docs/internals/causal.md).
//
// A value does not name the writes before it that all owners had by then. A read that begins later cannot miss them,
// but one that ran beside it can: the question is read, then question and answer are written, then the answer is read.
#pragma once

#include "base/types.hpp"

#include <algorithm>
#include <cstdint>

namespace crema::protocol {

struct read_mark {
  uint64_t version = 0;  ///< The same as long as the key holds the same.
  timestamp written = 0; ///< The newest time in what was read. All that it depends on is older.
  timestamp settled = 0; ///< All writes up to this were with all owners before the read began.
  uint64_t moment = 0;   ///< The same for reads that one replica made with no write between them.
};

/// Versions that a session has first seen after some read was asked for.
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
  /// May one of them depend on a write that this read has missed?
  bool outdates(const read_mark& x) const { return (x.moment != moment_ ? newest_ : newest_apart_) > x.settled; }

private:
  timestamp newest_ = 0;
  uint64_t moment_ = 0;        // When that one was read.
  timestamp newest_apart_ = 0; // Of those that were read at other moments.
};

} // namespace crema::protocol
