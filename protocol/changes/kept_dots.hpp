// The dots that a leaderless vnode keeps in its log for the change feed.
#pragma once

#include "protocol/changes/kept_changes.hpp"
#include "protocol/data/dot_clock.hpp"

namespace crema::protocol {

class kept_dots {
public:
  /// Call it about once a second. @param log_bytes the size of the entries of `clock` that are not in `trimmed`.
  void on_time(lease_instant now, const change_limits& limits, const dot_clock& clock, const dot_clock& trimmed,
               uint64_t log_bytes);
  /// The feed does not need these dots any more.
  const dot_clock& expired() const { return ends_.expired(); }

private:
  void note_in_parts(lease_instant now, const dot_clock& clock, uint64_t parts);

  log_ends<dot_clock> ends_;
};

} // namespace crema::protocol
