// The output of anti-entropy: the tasks that the planner gives to the shards and to the sync sessions.
#pragma once

#include "protocol/data/dot_clock.hpp"

namespace crema::protocol {

struct catch_up_task {
  vnode_id vnode;
  node_id from{};
};
/// Copy the vnode of `from`, and join the local vnode into the copy.
struct refill_task {
  vnode_id vnode;
  node_id from{};
  bool behind = false;         ///< The local vnode is whole, but cannot catch up from a log.
  bool is_last_resort = false; ///< The vnode is damaged, and no other copy has a write of it that the source lacks.
  /// The vnode is damaged, and these are all other copies, of which none can repair it. It joins each of them instead
  /// of `from`, and then serves what they have together.
  std::vector<node_id> pooled{};
};
/// A vnode that is catching up has the writes of enough other owners, and may serve reads.
struct opening_task {
  vnode_id vnode;
  dot_clock met;      ///< The clock on which this was decided.
  uint64_t epoch = 0; ///< The partition's ring::since at that time.
};
/// Become complete with the local data: no reachable owner is complete, and no absent one has to be waited for.
struct bootstrap_task {
  vnode_id vnode;
};
/// Every owner has `covered` on disk (`early`: every owner that is up): drop the temporary vnode if it holds no more.
struct drop_task {
  vnode_id vnode;
  dot_clock covered;
  bool early = false;
};
/// Trim the log and collect tombstones. Every owner has `stable` on disk (if the log is full: every owner that is up).
/// All owners have every write with a time up to `horizon`, and no further such write can arrive.
struct settle_task {
  vnode_id vnode;
  dot_clock stable;
  timestamp horizon = 0;
  bool by_all = true; ///< False if absent owners or unfilled next owners may lack `stable`.
  /// All owners have every write that any member had by this time, so no PERSIST of an earlier deadline is missing.
  uint64_t expired_ms = 0;
};

/// Close the gaps that these dots leave in the clock. No disk has their writes any more.
struct closing_task {
  vnode_id vnode;
  dot_clock lost;
};

struct sync_plan {
  std::vector<catch_up_task> catch_ups;
  std::vector<refill_task> refills;
  std::vector<bootstrap_task> bootstraps;
  std::vector<opening_task> openings;
  std::vector<drop_task> drops;
  std::vector<settle_task> settles;
  std::vector<closing_task> closings;
  uint64_t expired_ms = 0; ///< The earliest wall clock of all members: deadlines up to it have passed. 0: unknown.
};

} // namespace crema::protocol
