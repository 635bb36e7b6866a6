// The output of anti-entropy: the tasks that the planner gives to the shards and to the sync sessions.
#pragma once

#include "protocol/data/dot_clock.hpp"

namespace crema::protocol {

struct catch_up_task {
  vnode_id vnode;
  node_id from{};
};
/// Copy the vnode of `from` and join the own one into it. `behind`: although the own one is whole.
struct refill_task {
  vnode_id vnode;
  node_id from{};
  bool behind = false;
  bool is_last_resort = false; ///< The vnode is damaged, and no other copy has a write of it that the source lacks.
  /// The vnode is damaged, and these are all other copies, of which none can repair it. It joins each of them instead
  /// of `from`, and then serves what they have together.
  std::vector<node_id> pooled{};
};
/// The copy has learned from enough others: it may be read.
struct opening_task {
  vnode_id vnode;
  dot_clock met;      ///< The clock with which that is so.
  uint64_t epoch = 0; ///< And ring::since of its partition.
};
/// No owner in reach is complete, and none that might know more has to be waited for: begin with what there is.
struct bootstrap_task {
  vnode_id vnode;
};
/// Every owner has `covered` on disk (`early`: every owner that is up): drop the temporary vnode if it holds no more.
struct drop_task {
  vnode_id vnode;
  dot_clock covered;
  bool early = false;
};
/// Every owner (or, if the log is full, every one that is up) has `stable` on disk: it may leave the log. Every write
/// with a time up to `horizon` is among it, and none such can turn up any more.
struct settle_task {
  vnode_id vnode;
  dot_clock stable;
  timestamp horizon = 0;
  bool by_all = true; ///< Not only by those that are up.
  /// All owners have every write that any member had by this time, so no PERSIST of an earlier deadline is missing.
  uint64_t expired_ms = 0;
};

/// Nobody has these dots any more, nor will: their gaps in the clock are to be closed.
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
  uint64_t expired_ms = 0; ///< What expires at or before this is expired for every node; 0: unknown.
};

} // namespace crema::protocol
