// A copy of a data directory is a new voter, which a majority of the old ones must admit. After a move of the whole
// cluster to new disks no such majority is left (docs/internals/membership.md, "Copied data directories").
#include "actors/ring_manager/ring_manager_state.hpp"

#include <algorithm>

namespace crema {

namespace {

void tell_of_clean_copy(ring_manager_self self) {
  auto& st = self->state;
  const auto* me = st.ring().find(st.env->self);
  if (!st.env->clean_copy || st.env->copy_id != st.directories.own || me == nullptr ||
      me->directory == st.directories.own)
    return;
  st.directories.clean_copies[st.env->self] = st.directories.own;
  ring_message note;
  note.from = st.env->self;
  note.set(ring_note::clean_copy);
  note.directory = st.directories.own;
  for (const auto& [node, peer] : st.peers) {
    note.version = peer.version;
    self->send(peer.ring_manager, note);
  }
}

bool all_know_this_epoch(const ring_manager_state& st) {
  return std::all_of(st.peers.begin(), st.peers.end(), [&st](const auto& peer) {
    auto told = st.discovery.peer_epochs.find(peer.first);
    return told != st.discovery.peer_epochs.end() && told->second == st.ring().epoch;
  });
}

/// The directories that the ring does not name, but that have forgotten no vote. Epoch 1 names none, so there the
/// members that have not moved count too, if they are no majority by themselves.
std::map<node_id, uint64_t> intact_directories(const ring_manager_state& st) {
  auto intact = st.directories.clean_copies;
  if (st.ring().epoch == 1 && 2 * intact.size() >= st.ring().members.size())
    intact.insert(st.directories.first_met.begin(), st.directories.first_met.end());
  return intact;
}

} // namespace

void recover_from_copies(ring_manager_self self) {
  auto& st = self->state;
  tell_of_clean_copy(self);
  auto unnamed = protocol::lacks_named_majority(st.ring(), st.state.directories);
  if (!std::exchange(st.directories.majority_unnamed, unnamed) && unnamed)
    st.env->log->warn("{}", cure_of_new_directories);
  // Epoch 1 names no directories. It is left only for a wanted change, as the configuration file applies until then.
  auto first_change_failed = st.ring().epoch == 1 && st.orders.lacked_majority();
  if (!(unnamed || first_change_failed) || !all_know_this_epoch(st))
    return;
  auto given = given_to_force(st);
  if (!protocol::has_moved_cleanly(st.ring(), given, intact_directories(st)))
    return;
  auto result = protocol::plan_force(st.ring(), {}, given);
  if (const auto* plan = std::get_if<protocol::topology_plan>(&result)) {
    st.env->log->info("all members are here, and their copies were made after orderly stops: epoch {} admits them",
                      plan->after.epoch);
    if (st.agreed->force(plan->after.epoch, protocol::encode_ring(plan->after), st)) // persist() logs a failure.
      st.directories.majority_unnamed = false;
  }
}

} // namespace crema
