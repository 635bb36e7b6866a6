// When a vnode goes from one state to the next by what the ring says; sync_planner decides what follows from what other
// owners say.
#pragma once

#include "protocol/data/vnode_record.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/sync/sync_plan.hpp"

#include <cstdint>
#include <optional>

namespace crema::protocol {

/// Is the vnode of a bucket that was created at run time certainly new? This data directory was there before the
/// bucket, so if the vnode is not in it there never was one: nothing can have been lost (docs/internals/eventual.md,
/// "New vnodes").
/// @pre the vnode is not in the directory, and never was. @param directory its id; 0: not known.
bool begins_complete(const ring& ring, node_id self, uint64_t directory, const bucket& bucket, partition_id partition);

/// The ring says that this node holds the vnode. @param epoch when the vnode became complete.
/// @returns the state that it has as an owner from now on; nothing: it goes on as it is.
std::optional<vnode_state> state_of_owner(const ring& ring, node_id self, vnode_id vnode, vnode_role role,
                                          vnode_state state, uint64_t epoch);

/// May the copy be read now? Not if its owners have changed since the planner said so, or it has been made anew.
bool opens(const ring& ring, const opening_task& task, vnode_role role, vnode_state state, const dot_clock& clock);

/// True if every owner of the vnode is gone for good. Its next owners then begin with what they have.
bool is_orphaned(const ring& ring, vnode_id vnode);

} // namespace crema::protocol
