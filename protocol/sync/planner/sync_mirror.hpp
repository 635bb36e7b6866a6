// What this node's shards and its peers have reported, each as of its last completed fsync. The mirror decides nothing.
// Only sync_planner writes it; all other code gets a const reference.
#pragma once

#include "protocol/link/peer_distances.hpp"
#include "protocol/sync/settled_writes.hpp"
#include "protocol/sync/sync_reports.hpp"

#include <algorithm>
#include <set>

namespace crema::protocol {

struct own_vnode : vnode_note {
  vnode_facts facts;
};

struct member_time {
  timestamp latest = 0; ///< The member assigns only later timestamps from now on.
  uint64_t wall_ms = 0;
};

struct sync_mirror {
  struct peer_reports {
    bool linked = false;
    bool heard = false;            ///< The peer has reported over the present link.
    uint64_t incarnation = 0;      ///< Its process, as last heard.
    uint64_t answered = 0;         ///< The newest `asked` that it has echoed over the present link.
    uint64_t epoch = 0;            ///< The epoch that all its shards knew in its last round.
    known_directories directories; ///< `own` is as told over the present link, `first` as ever told.
    settled_writes settled;
    std::map<vnode_id, vnode_note> notes;
  };

  node_id self{};
  ring_ptr ring;
  std::map<vnode_id, own_vnode> own;
  std::map<node_id, peer_reports> peers;
  std::map<node_id, member_time> times; ///< This node's too.
  known_directories directories;        ///< As on this node's disk.
  peer_distances distances;
  std::set<node_id> exhausted; ///< Peers whose disks take no data. Logs and hints wait for them as for absent ones.
  uint64_t asked = 0;          ///< The last number from sync_planner::ask().
  uint64_t latest_ms = 0;      ///< The latest wall clock or timestamp that any member has ever reported.
  bool has_full_disk = false;  ///< Some member's disk is full.
  bool was_cut_off = false;    ///< As in sync_planner::set_was_cut_off().
  bool is_starting = true;     ///< The process is so young that a peer which is up may not have reported yet.

  // The ring. The holders of a vnode are its owners and its next owners. A dropped bucket has neither.
  std::vector<node_id> owners_of(vnode_id vnode) const;
  std::vector<node_id> holders_of(vnode_id vnode) const;
  bool owns(node_id node, vnode_id vnode) const;
  bool holds(node_id node, vnode_id vnode) const;
  bool is_causal(vnode_id vnode) const { return ring->find_bucket(vnode.bucket) && bucket_of(vnode).has_sessions(); }
  /// @pre The bucket exists.
  const bucket& bucket_of(vnode_id vnode) const { return *ring->find_bucket(vnode.bucket); }
  /// W, or the number of owners if that is lower.
  size_t w_of(vnode_id vnode) const { return std::min<size_t>(bucket_of(vnode).w, owners_of(vnode).size()); }

  // Members.
  bool is_linked(node_id peer) const;
  bool is_expelled(node_id node) const { return ring->is_expelled(node) && !is_linked(node); }
  /// True if the node will never return. It is not waited for, even if it has the only copy of a write.
  bool is_gone(node_id node) const;
  /// True if the peer has collected a report after number `since` was asked, and knew `epoch` then. Any other report
  /// may be older than that moment, by as much as a slow link delays it.
  bool has_told_since(node_id peer, std::optional<uint64_t> since, uint64_t epoch = 0) const;
  const known_directories& directories_of(node_id node) const;

  // Vnodes.
  /// A peer's last report on the vnode, or null.
  const vnode_note* mirrored(node_id peer, vnode_id vnode) const;
  /// The same for any node, including this one.
  const vnode_note* note_of(node_id node, vnode_id vnode) const;
  /// Null also for a peer that is not linked, which may never report again.
  const vnode_note* note_of_linked(node_id node, vnode_id vnode) const;
  /// True if the node has reported a whole owner's copy with all these dots.
  bool has_all(node_id node, vnode_id vnode, const dot_clock& dots) const;
  /// True if the peer has reported a dot that `clock` lacks, and can send it.
  bool has_news_for(node_id peer, vnode_id vnode, const dot_clock& clock) const;
  dot_clock known_anywhere(const own_vnode& v) const;
  /// The dots that `v` and all these nodes have. Nothing: there is no node, or one is not complete.
  std::optional<dot_clock> common_to(const std::vector<node_id>& nodes, const own_vnode& v) const;
  /// True if this node is an owner, every owner is linked or gone, and none is complete.
  bool all_closed(vnode_id vnode) const;
};

} // namespace crema::protocol
