// The messages between the anti-entropy actor and other actors of its node.
#pragma once

#include "base/latency_tail.hpp"
#include "messages/copy_progress.hpp"
#include "protocol/data/node_set.hpp"
#include "protocol/sync/sync_plan.hpp"
#include "protocol/sync/sync_reports.hpp"
#include "protocol/sync/tombstone_load.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace crema {

/// Coordinator -> handoff: `stale` lacks something of this key that `source` has.
struct repair_wanted {
  vnode_id vnode;
  std::string key;
  node_id stale{};
  node_id source{};
  uint64_t request = 0; ///< Not 0: the sender waits for a repair_done.
};

/// Handoff -> coordinator: a repair has ended.
struct repair_done {
  uint64_t request = 0;
  node_id stale{};
  node_id source{};
  bool done = false; ///< `stale` now has what `source` had.
};

/// Handoff -> its node's replicas: tell me (shard_report) what has changed, once it is on disk. What is given from now
/// on is later than what others have reached: other shards of this node, and peers (0: none was heard yet).
struct report_request {
  timestamp newest_here = 0;
  timestamp newest_at_peers = 0;
  bool soon = false;  ///< Somebody waits for it: it does not wait for the next sync, which may be a minute away.
  bool again = false; ///< No new one: the one that is under way is to come soon.
  protocol::absence absent = protocol::absence::none;
};

/// What one shard's vnodes have on disk.
struct shard_report {
  size_t shard = 0;
  std::vector<std::pair<protocol::vnode_note, protocol::vnode_facts>> changed;
  std::vector<vnode_id> gone;
  timestamp latest = 0;    ///< The shard assigns only timestamps above this one from now on.
  bool has_doubts = false; ///< A vnode has held_vnode::after_crash.
};

/// Handoff -> replica, after a plan.
struct bootstraps {
  std::vector<vnode_id> vnodes;
};
struct settlement {
  std::vector<protocol::settle_task> tasks;
  uint64_t expired_ms = 0;
  timestamp settled = 0; ///< All writes of buckets with sessions up to then are with all their owners.
};
struct closing {
  protocol::closing_task task;
};
struct drop_temporary {
  protocol::drop_task task;
};

/// Begin a copy of an owner, beside the vnode that is here, or go on with one that was begun before the start, of
/// whomever. -> fill_begun: nothing if none is needed. It is not if the vnode is whole, unless `behind`.
struct fill_begin {
  protocol::refill_task task;
};
struct fill_begun {
  std::optional<copy_progress> progress;
};

/// The copy will not become whole.
struct fill_abandon {
  vnode_id vnode;
};

/// Handoff -> replica: these copies may be read now.
struct openings {
  std::vector<protocol::opening_task> tasks;
};

/// Coordinator -> handoff: how long client requests took that were answered since the last one.
struct foreground_load {
  protocol::latency_tail took;
};

/// Coordinator -> handoff: how do the nodes stand that have this vnode? -> vnode_standings.
struct vnode_query {
  vnode_id vnode;
};
struct vnode_standings {
  std::vector<protocol::standing> nodes;
  std::map<node_id, std::chrono::milliseconds> told; ///< So long ago each peer told what it has.
};

/// Handoff's note to itself: a session that had to wait for the budget goes on.
struct resume_session {
  std::function<void()> next;
};

/// Handoff -> a replica of its node: keep this number on disk, under this name.
struct kept_number {
  std::string name;
  uint64_t number = 0;
};

/// Handoff -> its node's replicas: pass on the deltas of these members that may wait, instead of applying them.
struct held_sources {
  protocol::node_set members;
};

/// Handoff -> node: how many vnodes of this node are not complete.
struct vnodes_incomplete {
  size_t count = 0;
  size_t beginning = 0; ///< Of these no owner is complete, and they are about to be (protocol::about_to_bootstrap).
};

} // namespace crema
