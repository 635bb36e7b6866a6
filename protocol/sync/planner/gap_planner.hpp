// Closes the gaps of one vnode's clock whose writes no disk has any more (docs/internals/eventual.md, "Lost writes").
//
// An owner closes a gap, by logging the dot as a write without effect, after 30 seconds in which all members were
// linked and responsive, all owners were complete, no copy was running, and no vnode reported the dot. Every member
// must then confirm this in a fresh report, by a ring with the present owners. The write cannot appear later: a disk
// that had it would have reported it, a restored backup is refilled, and a delayed message is refused.
#pragma once

#include "protocol/sync/planner/sync_mirror.hpp"
#include "protocol/sync/sync_plan.hpp"

namespace crema::protocol {

class gap_planner {
public:
  void plan(const sync_mirror& m, const own_vnode& v, std::chrono::nanoseconds now, std::chrono::nanoseconds lost_after,
            sync_plan& out);
  void restart_wait() { missing_ = {}; }

private:
  dot_clock missing_; // No member has reported these dots at any time after `since_`.
  std::chrono::nanoseconds since_{};
  std::optional<uint64_t> asked_; // sync_mirror::asked when they had been missing for long enough.
};

} // namespace crema::protocol
