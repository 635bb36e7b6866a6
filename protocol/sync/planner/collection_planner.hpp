// Decides when the hints, log entries and tombstones of one vnode may go (docs/internals/eventual.md, "Deletes").
#pragma once

#include "protocol/sync/planner/sync_mirror.hpp"
#include "protocol/sync/sync_plan.hpp"

namespace crema::protocol {

/// Plans the drop of a temporary vnode. @returns true if nothing is left to do until a report or the ring changes.
bool plan_hint_drop(const sync_mirror& m, const own_vnode& v, sync_plan& out);
/// The earliest of all members' times. Nothing: some member's time is not known.
std::optional<member_time> time_floor(const sync_mirror& m);
/// The dots that are common to all holders for which the collection waits. Nothing: one of them is not complete.
std::optional<dot_clock> stable_dots(const sync_mirror& m, const own_vnode& v);

class collection_planner {
public:
  /// @pre v.whole() @param floor from time_floor().
  void plan(const sync_mirror& m, const own_vnode& v, const std::optional<member_time>& floor, sync_plan& out);
  /// A peer's reports are void. Its dots may be lost with its disk, and would be waited for in vain.
  void restart_round() { waiting_.reset(); }

private:
  /// All dots that were known anywhere when every member had passed `time`. Once they are stable, so is every write up
  /// to that time.
  struct checkpoint {
    dot_clock known;
    member_time time;
    uint64_t asked = 0;
  };
  std::optional<checkpoint> waiting_;
  member_time reached_;     // The time of the last checkpoint that has become stable.
  member_time horizon_;     // That of the checkpoint before it. Tombstones up to this time may go.
  dot_clock stable_;        // As in the last task.
  uint64_t expired_ms_ = 0; // The earliest wall clock at the last task.
};

} // namespace crema::protocol
