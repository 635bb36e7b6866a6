// The ring manager vacates members that stay absent, and gives them a share again when they are back.
#include "actors/ring_manager/ring_manager_state.hpp"
#include "config/json_text.hpp"

#include <algorithm>

namespace crema {

namespace {

/// Heartbeats do not carry a peer's reserve, so it is taken to equal this node's.
std::map<node_id, uint64_t> room_for_copies(const ring_manager_state& st) {
  const auto& disks = st.env->shared->disks;
  std::map<node_id, uint64_t> room;
  for (const auto& [node, x] : st.measured.usage)
    if (disks.level_of(node) != protocol::disk_level::ample)
      room[node] = 0;
    else if (x.disk_free != 0)
      room[node] = protocol::bytes_until_low(x.disk_free, disks.own_state().reserve, x.stored);
  return room;
}

protocol::vacating_outlook outlook_of(ring_manager_state& st) {
  const auto& shared = st.env->shared;
  auto own = protocol::fitness_of(!shared->condition.fault().why.empty(), shared->leases.leaves(st.env->self));
  protocol::vacating_facts facts{protocol::vacate_after(st.ring(), st.env->config.vacate_after),
                                 st.vacating.watch->update(st.ring(), own, st.now())};
  auto may_move = [&facts](const protocol::member& m) {
    return m.is_vacated() ? facts.seen.fit_for.count(m.id) > 0
                          : facts.after.count() > 0 && facts.seen.absent_for.count(m.id) > 0;
  };
  if (std::any_of(st.ring().members.begin(), st.ring().members.end(),
                  may_move)) { // The sizes take a pass over the ring.
    facts.room = room_for_copies(st);
    facts.too_old = too_old_for_settings(st, first_with_sites, "vacating needs");
    facts.plan = given_to_force(st).plan;
  }
  return protocol::plan_vacating(st.ring(), facts);
}

void propose_vacating(ring_manager_self self) {
  auto& st = self->state;
  auto step = outlook_of(st).step;
  if (!step || !st.is_idle())
    return;
  st.vacating.due.reset();
  auto record = [env = st.env, why = step->why](const std::string& outcome) {
    if (!parse_json(outcome).contains("error"))
      env->record({protocol::event_kind::topology, why});
  };
  propose(self, std::move(step->next), {record, step->why});
}

} // namespace

void watch_absences(ring_manager_self self) {
  constexpr std::chrono::seconds survey_interval{30};
  auto& st = self->state;
  auto outlook = outlook_of(st);
  for (const auto& [node, note] : outlook.notes)
    if (outlook.is_blocked && !st.vacating.is_blocked)
      st.env->log->warn("{} {}", st.env->name_of(node), note);
  st.vacating.notes = std::move(outlook.notes);
  st.vacating.is_blocked = outlook.is_blocked;
  if (!outlook.step)
    st.vacating.due.reset();
  // Old sizes may be what blocks a plan.
  auto is_due = outlook.step
                    ? st.vacating.due.waited(st.now()) >= turn(st)
                    : outlook.is_blocked && turn(st).count() == 0 && st.now() >= st.vacating.surveyed + survey_interval;
  if (!is_due || st.found_no_majority_just_now())
    return;
  st.vacating.surveyed = st.now();
  st.sizes->survey([self] { propose_vacating(self); });
}

} // namespace crema
