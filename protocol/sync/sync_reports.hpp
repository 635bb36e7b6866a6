// The input of anti-entropy: what shards and peers report, and the views of it that operators get.
#pragma once

#include "protocol/data/vnode_record.hpp"

#include <chrono>
#include <map>

namespace crema::protocol {

/// What a node says of one of its vnodes. The clock is one that a crash of its machine cannot take back.
struct vnode_note {
  vnode_id id;
  vnode_role role = vnode_role::owner;
  vnode_state state = vnode_state::unsure;
  dot_clock clock;
  /// Of a complete owner, told to one peer: it began when both of them were unsure, and the peer has been up since.
  bool bootstrapped_with_you = false;
  /// An owner that makes a copy of another beside it, which may have what no clock tells.
  bool copying = false;

  /// An owner whose clock says what it has.
  bool whole() const { return role == vnode_role::owner && is_whole(state); }
  bool complete() const { return role == vnode_role::owner && state == vnode_state::complete; }
  bool damaged() const { return role == vnode_role::owner && state == vnode_state::damaged; }
  /// Can others catch up from it?
  bool gives() const { return role == vnode_role::temporary || is_whole(state); }
};

/// What only its own node knows of a vnode.
struct vnode_facts {
  bool has_due_entries = false;
  /// Temporary: too old or too large to wait for owners that are away.
  bool overdue = false;
  /// The log is as long as it may be for owners that are away: they will be refilled.
  bool log_full = false;
  /// Of a bucket with sessions, since a crash of the machine: it may lack some of what every owner had acknowledged.
  bool after_crash = false;
  uint64_t bytes = 0;    ///< Temporary: about what it holds.
  uint64_t keys = 0;     ///< Temporary: about how many different ones.
  uint64_t since_ms = 0; ///< Temporary: by its node's wall clock.
  uint64_t epoch = 0;    ///< Owner: ring::since of its partition when it became complete.
};

using clocks_by_vnode = std::map<vnode_id, dot_clock>;

/// What a node knows of data directories, each named by a random id that is never 0 (docs/internals/eventual.md, "New
/// vnodes").
struct known_directories {
  uint64_t own = 0;                  ///< 0: unknown.
  std::map<node_id, uint64_t> first; ///< The first one that it met of each member, itself included.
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

/// A write in a bucket with sessions that not all owners have, for operators.
struct unsettled_view {
  vnode_id vnode;
  dot write;
  std::chrono::nanoseconds age{};
  std::vector<node_id> lacking;
};

/// How a node that has a vnode stands among the others that have it, as far as they told.
struct standing {
  node_id node;
  vnode_role role;
  uint64_t writes = 0; ///< That it knows, ever.
  uint64_t lacks = 0;  ///< That others know.
};

} // namespace crema::protocol
