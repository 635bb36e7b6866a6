#include "actors/handoff/absence_rounds.hpp"

#include "actors/handoff/held_writes.hpp"
#include "protocol/topology/vacating.hpp"

namespace crema {

void absence_rounds::on_liveness(node_id peer, bool is_up) {
  survey_.on_liveness(peer, is_up);
  publish();
  ctx_.held->on_liveness(peer, is_up);
}

void absence_rounds::on_state(const sync_state& x) {
  auto note = protocol::absence_note::decode(x.absences);
  if (!note)
    return ctx_.env->log->error("{} sent a note on absent members that does not decode", ctx_.env->name_of(x.from));
  auto& table = ctx_.env->shared.write().settled;
  if (survey_.on_peer(ctx_.mirror(), {x.from, x.epoch, x.latest, x.answers != 0, !x.notes.empty()}, *note))
    table.set_reports(survey_.reports());
  if (note->epoch == ctx_.ring->epoch)
    table.note_absence(*note);
  if (x.latest != 0)
    ctx_.held->on_state(x, note->site);
}

std::string absence_rounds::note_for(node_id peer) const {
  auto note = survey_.note_for(ctx_.mirror(), peer);
  note.site = ctx_.held->rules().note();
  note.site.summary_time = ctx_.env->shared->settled.summary_time();
  return note.encode();
}

void absence_rounds::end_round() {
  if (none_of(ctx_.ring->buckets, [](auto& b) { return b.has_sessions(); }))
    return;
  auto found = survey_.survey(ctx_.mirror());
  publish();
  ctx_.env->shared.write().settled.note_absence(found);
}

void absence_rounds::publish() {
  const auto& ring = *ctx_.ring;
  auto present = survey_.present(ring);
  std::set<bucket_id> buckets;
  if (any_of(ring.members, [&present](const auto& m) { return !present.contains(m.id); }))
    buckets = protocol::buckets_to_summarize(ring, present,
                                             protocol::vacate_after(ring, ctx_.env->config.vacate_after).count() > 0);
  ctx_.env->shared.write().settled.set_present(ctx_.ring, present, std::move(buckets), survey_.common_level(ring));
}

} // namespace crema
