// Writes to a leaderless vnode do not read the key, so they leave the due entries of the values that they replace. This
// class decides when a pass over the queue drops those entries.
//
// Invariant: except for the first one, a pass examines at most three entries for each write since the pass before.
#pragma once

#include "base/tunable.hpp"

namespace crema::protocol {

class pruning_schedule {
public:
  void on_write() { ++writes_; }
  void on_added() { ++added_; }
  void on_kept() { ++kept_; }

  /// True if half of the entries may be stale. A delete or a write without expiry makes an entry stale too.
  bool wants_pass() const { return !has_begun_ || is_urgent() || (2 * writes_ > kept_ && kept_ >= entries_min()); }
  /// True if the queue has tripled, so that the pass has to keep up with the writers.
  bool is_urgent() const { return was_urgent_ || added_ >= 2 * kept_ + entries_min(); }

  void begin_pass() {
    was_urgent_ = is_urgent();
    has_begun_ = true;
    kept_ = added_ = writes_ = 0;
  }
  void end_pass() { was_urgent_ = false; }

private:
  static constexpr tunable<uint64_t> entries_min{256, 1, 8}; // Fewer are not worth a pass.

  bool has_begun_ = false; // The size of the queue is unknown after a start.
  bool was_urgent_ = false;
  uint64_t kept_ = 0, added_ = 0, writes_ = 0; // Since the last pass began.
};

} // namespace crema::protocol
