// The times at which a primary has committed its entries. Older times are kept more sparsely.
//
// Invariant: age_of() never exceeds the true age. It is at least a quarter of an age between 1 ms and 10 s.
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/modes/strong/log/log_runs.hpp"

namespace crema::protocol::strong {

class commit_times {
public:
  void add(position committed, lease_instant now);
  /// The time for which the entry has certainly been committed. 0 if it is not committed.
  std::chrono::nanoseconds age_of(position at, lease_instant now) const;

private:
  struct mark {
    position committed;
    lease_instant time;
  };
  void thin_out(lease_instant now);

  std::vector<mark> marks_; // The oldest first.
};

} // namespace crema::protocol::strong
