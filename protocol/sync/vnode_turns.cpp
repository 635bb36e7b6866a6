#include "protocol/sync/vnode_turns.hpp"

#include "protocol/planted.hpp"

namespace crema::protocol {

bool begins_complete(const ring& ring, node_id self, uint64_t directory, const bucket& bucket, partition_id partition) {
  const auto* member = ring.find(self);
  return bucket.created > 1 && member != nullptr && directory != 0 && member->directory == directory &&
         member->named <= bucket.created && ring.owns(self, partition, bucket);
}

std::optional<vnode_state> state_of_owner(const ring& ring, node_id self, vnode_id vnode, vnode_role role,
                                          vnode_state state, uint64_t epoch) {
  if (role == vnode_role::temporary)
    return vnode_state::unsure;
  // A next owner counts as complete only by what it has learned from owners that knew of the present change. A copy
  // that was completed for an earlier change must meet them again (docs/internals/membership.md, rule R3).
  auto learned_before = state == vnode_state::complete && epoch < ring.since_of(vnode.partition) &&
                        !ring.owns(self, vnode.partition, *ring.find_bucket(vnode.bucket));
  return learned_before && !planted(bug::copy_kept) ? std::optional{vnode_state::catching_up} : std::nullopt;
}

bool opens(const ring& ring, const opening_task& task, vnode_role role, vnode_state state, const dot_clock& clock) {
  return role == vnode_role::owner && state == vnode_state::catching_up && clock.covers(task.met) &&
         ring.since_of(task.vnode.partition) == task.epoch;
}

bool is_orphaned(const ring& ring, vnode_id vnode) {
  auto owners = ring.owners_of(vnode.partition, *ring.find_bucket(vnode.bucket));
  return !planted(bug::orphans_wait) && all_of(owners, [&ring](node_id owner) {
    const auto* m = ring.find(owner);
    return m == nullptr || m->state == member_state::gone;
  });
}

} // namespace crema::protocol
