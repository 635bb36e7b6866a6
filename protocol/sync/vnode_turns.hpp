// The changes of a vnode's state that follow from the ring. sync_planner decides those that follow from peers' reports.
#pragma once

#include "protocol/data/vnode_record.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/sync/sync_plan.hpp"

#include <cstdint>
#include <optional>

namespace crema::protocol {

/// True if the vnode is certainly new: its bucket was created at run time, after the ring had named this data
/// directory, so no earlier copy can have been lost (docs/internals/eventual.md, "New vnodes").
/// @pre the vnode is not in the directory, and never was. @param directory its id; 0: not known.
bool begins_complete(const ring& ring, node_id self, uint64_t directory, const bucket& bucket, partition_id partition);

/// @pre The ring makes this node an owner or next owner. @param epoch when the vnode became complete.
/// @returns the vnode's new state as an owner, or nothing if its role and state stay.
std::optional<vnode_state> state_of_owner(const ring& ring, node_id self, vnode_id vnode, vnode_role role,
                                          vnode_state state, uint64_t epoch);

/// True if the task is still valid: the owners have not changed since it was planned, and no new refill has begun.
bool opens(const ring& ring, const opening_task& task, vnode_role role, vnode_state state, const dot_clock& clock);

/// True if every owner of the vnode is gone for good. Its next owners then begin with what they have.
bool is_orphaned(const ring& ring, vnode_id vnode);

} // namespace crema::protocol
