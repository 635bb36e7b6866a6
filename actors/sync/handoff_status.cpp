// What this node says of sync: to operators, and into the log.
#include "actors/sync/handoff_state.hpp"

#include <algorithm>

namespace crema {

namespace {

/// Own vnodes that are not complete, as far as is known: until the shards have told what they have, none is.
size_t incomplete(const handoff_state& st) {
  if (std::count(st.shard_latest.begin(), st.shard_latest.end(), timestamp{0}) == 0)
    return st.planner->incomplete();
  size_t owned = 0;
  for (const auto& b : st.ring->buckets)
    for (size_t p = 0; p < st.ring->owners.size() && !b.has_primaries(); ++p)
      owned += st.ring->owns(st.env->self, static_cast<partition_id>(p), b.n) ? 1 : 0;
  return owned;
}

std::map<std::string, uint64_t> counters(handoff_self self) {
  const auto& st = self->state;
  auto age = st.planner->oldest_difference(self->clock().now().time_since_epoch());
  std::map<std::string, uint64_t> all{
      {"repairs_done", st.repairs_done},
      {"repairs_failed", st.repairs_failed},
      {"repairs_dropped", st.repairs_dropped},
      {"repairs_waiting", st.repairs.size() + st.repairs_running},
      {"repaired_dots", st.repaired_dots},
      {"catch_ups", st.catch_ups},
      {"refills", st.refills},
      {"syncs_failed", st.sessions_failed},
      {"syncs_running", st.sessions.size()},
      {"sync_bytes_per_s_max", pace(self)},
      {"bytes_caught_up", st.bytes_caught_up},
      {"bytes_handed_over", st.bytes_handed_over},
      {"bytes_refilled", st.bytes_refilled},
      {"bytes_read_repaired", st.bytes_read_repaired},
      {"bytes_scrubbed", st.bytes_scrubbed},
      {"hint_writes_nowhere_else", st.planner->only_on_fallbacks()},
      {"oldest_difference_ms", static_cast<uint64_t>(age / std::chrono::milliseconds{1})},
      {"vnodes_incomplete", incomplete(st)},
      {"scrub_keys", st.scrub_keys},
      {"scrub_ranges", st.scrub_ranges},
      {"scrub_differences", st.scrub_differences},
      {"scrub_repaired", st.scrub_repaired},
      {"scrub_busy", st.scrub_busy},
      {"scrub_errors", st.scrub_errors}};
  uint64_t behind = 0;
  for (const auto& [node, p] : st.peers)
    behind = std::max(behind, st.planner->dots_behind(node));
  all["dots_behind"] = behind;
  return all;
}

} // namespace

void tell_incomplete(handoff_self self) {
  auto& st = self->state;
  auto count = incomplete(st);
  auto reported = std::count(st.shard_latest.begin(), st.shard_latest.end(), timestamp{0}) == 0;
  auto beginning = reported ? st.planner->beginning() : count;
  if (count == st.incomplete && beginning == st.beginning)
    return;
  st.incomplete = count;
  st.beginning = beginning;
  self->send(st.root, vnodes_incomplete{count, beginning});
}

stats statistics_of(handoff_self self) {
  const auto& st = self->state;
  stats result{
      counters(self), st.planner->hints(), {}, st.planner->oldest_unsettled(self->clock().now().time_since_epoch())};
  for (const auto& m : st.ring->members) {
    if (m.id == st.env->self)
      continue;
    stats::peer p;
    p.id = m.id;
    if (auto heard = st.heard.find(m.id); heard != st.heard.end())
      p.heard = std::chrono::duration_cast<std::chrono::milliseconds>(self->clock().now() - heard->second);
    p.behind = st.planner->is_linked(m.id) ? st.planner->dots_behind(m.id) : 0;
    p.ahead = st.planner->dots_ahead(m.id);
    result.peers.push_back(p);
  }
  return result;
}

void tell_who_is_missed(handoff_self self) {
  auto& st = self->state;
  auto now = self->clock().now();
  auto incomplete = st.planner->incomplete();
  if (incomplete == 0 || !st.refilling.empty())
    st.missed_since = now;
  if (now - st.missed_since < handoff_state::missed_interval)
    return;
  st.missed_since = now;
  std::string names;
  for (const auto& m : st.ring->members)
    if (m.id != st.env->self && !st.planner->is_linked(m.id))
      names += (names.empty() ? "" : ", ") + m.name;
  if (!names.empty())
    st.env->log->warn("{} vnodes are not complete: members that cannot be reached may have what they lack: {}",
                      incomplete, names);
}

void tell_progress(handoff_self self) {
  auto& st = self->state;
  auto now = self->clock().now();
  if (st.refilling.empty() || now - st.progress_told < handoff_state::progress_interval)
    return;
  st.progress_told = now;
  st.env->log->info("{} vnodes are not complete yet; {} are being copied; {} have been since the start, {} MB",
                    st.planner->incomplete(), st.refilling.size(), st.refills_done, st.bytes_refilled >> 20);
}

} // namespace crema
