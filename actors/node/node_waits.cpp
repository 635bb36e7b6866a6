#include "actors/node/node_waits.hpp"

#include "base/text.hpp"
#include "protocol/health/node_condition.hpp"
#include "protocol/link/awaited_members.hpp"
#include "protocol/topology/change_wait.hpp"
#include "protocol/topology/topology_roles.hpp"

namespace crema {

std::string obstacle_of(const node_state& st, node_id owner) {
  auto disk = st.env->shared->leases.sync_times_of(owner);
  if (disk.is_limping() && !disk.is_slow_now())
    return fmt::format("the disk of {} to end its probation", st.env->name_of(owner));
  if (disk.is_limping())
    return fmt::format("the disk of {} to be quick again (a sync took {} ms), or the node to be replaced",
                       st.env->name_of(owner), disk.held / std::chrono::milliseconds{1});
  if (owner != st.env->self && st.env->shared->leases.pace_of(owner).peer != protocol::peer_pace::quick)
    return st.env->name_of(owner) + " to be quick again";
  std::string links;
  for (const auto& [node, peer] : st.peers)
    if (peer.via && (owner == node || owner == st.env->self))
      links += (links.empty() ? "" : ", ") + st.env->name_of(node);
  return links.empty() ? "" : fmt::format("the link between {} and {} to be repaired", st.env->name, links);
}

std::function<bool(node_id)> who_takes_requests(const node_state& st) {
  return [&st](node_id id) {
    auto found = st.peers.find(id);
    return id == st.env->self || (found != st.peers.end() && found->second.takes_requests());
  };
}

bool is_being_dialled(const node_state::peer& p, protocol::monotonic now) {
  return !p.up && p.epoch == 0 && now < p.down_since + protocol::awaited_members::patience;
}

std::string cause_of_block(const node_state& st, const std::string& stall) {
  if (!st.facts.avoided_by.empty())
    return {}; // The others are a majority, so an operator must not force anything.
  const auto& ring = *st.ring;
  auto changes = ring.joint() || protocol::is_settling(ring);
  if (auto cure = protocol::cure_of_minority(ring, st.facts); !cure.empty() && (changes || !ring.roles.empty()))
    return "changes and failovers wait for " + cure;
  return stall.empty() ? "" : "the change waits for " + stall;
}

std::string cure_of_stall(const node_state& st, protocol::monotonic now) {
  const auto& ring = *st.ring;
  if (!st.facts.avoided_by.empty() || !(ring.joint() || protocol::is_settling(ring) || ring.sharding))
    return {};
  if (auto cure = protocol::cure_of_minority(ring, st.facts); !cure.empty())
    return cure;
  auto is_up = who_takes_requests(st);
  const auto& leases = st.env->shared->leases;
  protocol::hindered_members hindered{{}, st.facts.exhausted, {}, st.facts.damaged, {}, st.env->self};
  protocol::topology_state state{st.env->shared->condition.get().progress, {}};
  for (const auto& m : ring.members) {
    if (leases.sync_times_of(m.id).is_limping())
      state.limping.insert(m.id);
    if (!is_up(m.id) || !st.facts.fault_of(m.id).empty())
      hindered.absent.insert(m.id);
    else if (state.limping.contains(m.id) ||
             (m.id != st.env->self && leases.pace_of(m.id).peer >= protocol::peer_pace::slow))
      hindered.slow.insert(m.id);
    else if (m.id != st.env->self && st.peers.at(m.id).via)
      hindered.unlinked.insert(m.id);
  }
  if (hindered.is_empty())
    return {};
  std::vector<std::string> down, cures;
  for (auto node : protocol::members_stalling_jobs(ring, state, hindered)) {
    const auto& name = ring.find(node)->name;
    if (hindered.damaged.contains(node))
      cures.push_back(protocol::cure_of_damage({name}));
    else if (!is_up(node) && st.peers.contains(node) && is_being_dialled(st.peers.at(node), now))
      cures.push_back("the first link to " + name);
    else if (!is_up(node))
      down.push_back(name);
    else if (auto fault = st.facts.fault_of(node); !fault.empty())
      cures.push_back(fmt::format("{} to recover or to be replaced ({})", name, fault));
    else
      cures.push_back(hindered.without_room.contains(node) ? "free space on the disk of " + name
                                                           : obstacle_of(st, node));
  }
  if (!down.empty())
    cures.insert(cures.begin(), protocol::start_or_remove(ring, down));
  return joined(cures, "; ");
}

} // namespace crema
