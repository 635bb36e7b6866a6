// The ring manager moves a newly founded cluster into copysets, by an ordinary plan. Epoch 1 cannot have them, because
// nodes of all releases must compute the same first table from the configuration file.
#include "actors/ring_manager/ring_manager_state.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "protocol/ring/copysets.hpp"

#include <algorithm>

namespace crema {

namespace {

bool has_first_table_to_divide(const protocol::ring& ring) {
  return ring.members.size() >= 2 * ring.owners.front().size() && ring.groups.empty() &&
         std::all_of(ring.since.begin(), ring.since.end(), [](uint64_t epoch) { return epoch == 1; });
}

} // namespace

bool wants_copysets(const ring_manager_state& st) {
  auto can_take_part = [&st](const protocol::member& m) {
    auto peer = st.peers.find(m.id);
    return m.id == st.env->self || m.state == protocol::member_state::joining ||
           (peer != st.peers.end() && peer->second.version >= first_with_cluster_clients);
  };
  return protocol::has_slots_by_owner(st.ring().settings, st.env->config.slots_by_owner) &&
         std::all_of(st.ring().members.begin(), st.ring().members.end(), can_take_part);
}

void propose_first_copysets(ring_manager_self self) {
  auto& st = self->state;
  if (st.first_copysets && !has_first_table_to_divide(st.ring()))
    st.first_copysets.reset();
  if (!st.first_copysets || !st.is_idle() || !st.agreed->may_vote() || st.has_failed_just_now())
    return;
  if (!wants_copysets(st))
    return st.first_copysets->reset();
  if (st.first_copysets->waited(st.now()) < turn(st) || !st.sizes->ensure_recent())
    return;
  auto facts = given_to_force(st).plan;
  uint64_t bytes = 0;
  for (const auto& [vnode, size] : std::exchange(facts.bytes, {})) // The first few keys must not shape the table.
    bytes += size;
  auto planned = protocol::plan_topology(st.ring(), {protocol::rebalance{}}, facts);
  auto* plan = std::get_if<protocol::topology_plan>(&planned);
  if (plan == nullptr || bytes > protocol::young_cluster_bytes_max)
    return st.first_copysets.reset();
  if (not_proposable(plan->after, false).empty())
    propose(self, std::move(plan->after), {nullptr, "the first copysets"});
}

} // namespace crema
