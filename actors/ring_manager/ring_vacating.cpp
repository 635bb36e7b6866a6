// The ring manager vacates members that stay absent, and gives them a share again when they are back.
#include "actors/ring_manager/ring_manager_state.hpp"
#include "config/json_text.hpp"

#include <algorithm>

namespace crema {

namespace {

protocol::vacating_outlook outlook_of(ring_manager_state& st) {
  const auto& shared = st.env->shared;
  auto own = protocol::fitness_of(!shared->condition.fault().why.empty(), shared->leases.leaves(st.env->self));
  protocol::vacating_facts facts{protocol::vacate_after(st.ring(), st.env->config.vacate_after),
                                 st.vacating.watch->update(st.ring(), own, st.now())};
  if (st.ring().epoch == 1 && facts.after.count() > 0)
    for (const auto& [node, first] : st.directories.first_met)
      if (auto known = st.state.directories.find(node); known != st.state.directories.end() && known->second != first)
        facts.with_new_disks.insert(node);
  if (protocol::may_plan_vacating(st.ring(), facts)) { // The sizes take a pass over the ring.
    for (const auto& m : st.ring().members)
      if (shared->disks.level_of(m.id) >= protocol::disk_level::full)
        facts.full.insert(m.id);
    facts.lacks_votes = st.orders.lacked_majority();
    for (const auto& [index, report] : st.sizes->reports())
      facts.reported_in[static_cast<node_id>(index)] = report.epoch_voted;
    facts.too_old = too_old_for_settings(st, first_with_sites, "vacating needs");
    facts.too_old_for_parts = too_old_for_settings(st, first_with_partial_vacating, "vacating in part needs");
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
  // Old reports may be what blocks a plan, or may hide that a move cannot end.
  auto needs_reports =
      outlook.is_blocked || (st.ring().joint() && (!st.vacating.notes.empty() || protocol::has_open_moves(st.ring())));
  auto is_due = outlook.step ? st.vacating.due.waited(st.now()) >= turn(st)
                             : needs_reports && st.now() >= st.vacating.surveyed + survey_interval + 10 * turn(st);
  if (!is_due || st.has_failed_just_now())
    return;
  st.vacating.surveyed = st.now();
  st.sizes->survey([self] { propose_vacating(self); });
}

} // namespace crema
