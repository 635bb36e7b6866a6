// The input of anti-entropy: what shards and peers report, and the views of it that operators get.
#pragma once

#include "protocol/data/vnode_record.hpp"

#include <chrono>
#include <map>

namespace crema::protocol {

/// A node's report on one of its vnodes. The clock is on disk, so a crash of the machine cannot take it back.
struct vnode_note {
  vnode_id id;
  vnode_role role = vnode_role::owner;
  vnode_state state = vnode_state::unsure;
  dot_clock clock;
  /// Set for one peer: this owner bootstrapped while both were unsure, and the peer has not restarted since.
  bool bootstrapped_with_you = false;
  /// A refill is running. Its unfinished copy may hold writes that are in no reported clock.
  bool copying = false;

  /// True for an owner that has the effect of every dot in its clock.
  bool whole() const { return role == vnode_role::owner && is_whole(state); }
  bool complete() const { return role == vnode_role::owner && state == vnode_state::complete; }
  bool damaged() const { return role == vnode_role::owner && state == vnode_state::damaged; }
  /// True if others can catch up from this vnode.
  bool gives() const { return role == vnode_role::temporary || is_whole(state); }
};

/// The facts about a vnode that are not sent to peers.
struct vnode_facts {
  bool has_due_entries = false;
  /// Temporary: too old or too large to wait for owners that are away.
  bool overdue = false;
  /// The log has reached its limit. It is trimmed without the absent owners, which will need a refill.
  bool log_full = false;
  /// A causal vnode recovers from a crash of the machine, and may lack writes that every owner had acknowledged.
  bool after_crash = false;
  uint64_t bytes = 0;    ///< Temporary: its approximate size.
  uint64_t keys = 0;     ///< Temporary: the approximate number of distinct keys.
  uint64_t since_ms = 0; ///< Temporary: when it was created, by this node's wall clock.
  uint64_t epoch = 0;    ///< Owner: ring::since of its partition when it became complete.
};

using clocks_by_vnode = std::map<vnode_id, dot_clock>;

/// The random ids of data directories that a node knows (docs/internals/eventual.md, "New vnodes").
struct known_directories {
  uint64_t own = 0;                  ///< The node's present directory. 0: unknown.
  std::map<node_id, uint64_t> first; ///< The first directory that the node saw of each member, itself included.
};

/// A temporary vnode, for operators.
struct hint_view {
  vnode_id vnode;
  std::vector<node_id> waits_for; ///< Owners not known to have all of it.
  uint64_t writes = 0;
  uint64_t bytes = 0;
  uint64_t keys = 0;
  uint64_t since_ms = 0;
};

/// A causal write that some owners lack, for operators.
struct unsettled_view {
  vnode_id vnode;
  dot write;
  std::chrono::nanoseconds age{};
  std::vector<node_id> lacking;
};

/// One node's copy of a vnode, compared with the other copies by their last reports.
struct standing {
  node_id node;
  vnode_role role;
  uint64_t writes = 0; ///< The dots in its clock.
  uint64_t lacks = 0;  ///< The dots that only other copies have.
};

} // namespace crema::protocol
