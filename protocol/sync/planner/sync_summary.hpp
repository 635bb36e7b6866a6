// Sums and selections of the mirror, for the status, sync points, scrubs and the ring manager.
#pragma once

#include "protocol/sync/planner/sync_mirror.hpp"
#include "protocol/sync/tombstone_load.hpp"

namespace crema::protocol {

// This node's vnodes.
std::vector<vnode_id> owned_vnodes(const sync_mirror& m);
clocks_by_vnode own_clocks(const sync_mirror& m);
/// Counts the owned vnodes that are not complete.
size_t incomplete_vnodes(const sync_mirror& m);
/// True if a vnode has vnode_facts::after_crash.
bool recovers_from_crash(const sync_mirror& m);
/// The temporary vnodes, the oldest first.
std::vector<hint_view> hint_views(const sync_mirror& m);
/// Counts the writes in temporary vnodes that no owner is known to have.
uint64_t only_on_fallbacks(const sync_mirror& m);

// Their other copies.
/// The complete owners that are linked, or are this node, in ring order.
std::vector<node_id> complete_owners(const sync_mirror& m, vnode_id vnode);
/// The owners that have reported an incomplete copy, for each owned vnode that has any.
std::map<vnode_id, std::set<node_id>> incomplete_owners(const sync_mirror& m);
/// The holders, linked or not, that are not known to have all of `these` on disk, and how many writes each may lack.
std::map<node_id, uint64_t> lacking(const sync_mirror& m, const clocks_by_vnode& these);
/// Counts the dots that `peer` has reported and that this node lacks as an owner.
uint64_t dots_behind(const sync_mirror& m, node_id peer);
/// Counts this node's dots that `peer`, linked or not, is not known to have as a holder.
uint64_t dots_ahead(const sync_mirror& m, node_id peer);
/// Empty unless this node has the vnode, because peers stop reporting it then.
std::vector<standing> standings(const sync_mirror& m, vnode_id vnode);

// Members and their data directories.
absence absent_members(const sync_mirror& m);
/// The newest time that any peer has announced. 0: none has.
timestamp newest_peer_time(const sync_mirror& m);
/// The present directories of this node and of its linked peers.
std::map<node_id, uint64_t> present_directories(const sync_mirror& m);
/// Counts the members that have stored this node's directory as its first, and know no epoch after the first
/// (docs/internals/membership.md, "Agreement").
size_t bound_by(const sync_mirror& m);
/// Tells this cluster from others founded from the same file (docs/internals/membership.md). All nodes that ever get an
/// id get the same one. 0: it cannot be told, or not yet.
uint64_t founding_id(const sync_mirror& m);

} // namespace crema::protocol
