// In a cluster that `crema serve` has founded, the ring manager admits waiting nodes without an operator's plan.
#include "actors/ring_manager/ring_manager_state.hpp"
#include "protocol/topology/topology_growth.hpp"

namespace crema {

void admit_candidates(ring_manager_self self) {
  constexpr std::chrono::seconds heard_within{3}; // A node that waits asks every second.
  auto& st = self->state;
  if (!protocol::is_served(st.ring()) || !st.is_idle())
    return;
  for (const auto& [name, c] : st.candidates.by_name) {
    if (c.admitted || st.now() - c.heard > heard_within)
      continue;
    if (st.ring().members.size() >= protocol::served_copies && !st.sizes->ensure_recent())
      return; // From the fourth member on, the sizes decide which dbs move.
    auto planned = protocol::plan_admission(st.ring(), c.node, given_to_force(st).plan);
    auto* plan = std::get_if<protocol::topology_plan>(&planned);
    if (plan == nullptr) // An earlier change has to settle first. on_join() has refused what can never be planned.
      continue;
    if (st.candidates.admission.waited(st.now()) < turn(st) || st.has_failed_just_now())
      return;
    st.candidates.admission.reset();
    return propose(self, std::move(plan->after), {nullptr, "join " + name});
  }
  st.candidates.admission.reset();
}

} // namespace crema
