// The steps of a change after its plan (topology_plan.hpp).
#include "protocol/planted.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_plan.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <utility>

namespace crema::protocol {

namespace {

std::string the_change(const ring& now, std::optional<uint64_t> job = {}) {
  auto id = job.value_or(now.job ? now.job->id : now.sharding ? now.sharding->id : 0);
  return "the change" + (id != 0 ? " of epoch " + std::to_string(id) : "");
}

/// Why there is nothing to complete, cancel or pause.
refused not_joint(const ring& now, const std::string& what) {
  if (now.former.empty())
    return {what + ": no change is under way (allowed: after a plan was committed)"};
  return {what + ": " + the_change(now) + " has been completed (allowed: while it is under way)"};
}

/// True if a vacated member stops being an owner of something when the joint change completes.
bool takes_places_of_vacated(const ring& now) {
  auto has_vacated = [&now](const std::vector<node_id>& row) {
    return any_of(row, [&now](node_id x) { return now.is_vacated(x); });
  };
  return any_of(now.owners, has_vacated) || any_of(now.kept, [&](const auto& own) {
           return has_vacated(own.second) && owners_to_be(now, own.first) != own.second;
         });
}

/// The jobs that an order acts on.
struct chosen_jobs {
  chosen_jobs(const ring& now, std::optional<uint64_t> id)
      : members(now.joint() && (!id || id == now.job->id)), sharding(now.sharding && (!id || id == now.sharding->id)) {}

  std::optional<refused> objection(const ring& now, const std::string& what) const {
    if (members || sharding)
      return std::nullopt;
    return now.joint() || now.sharding ? refused{what + ": that job is not under way (allowed: see `crema ctl jobs`)"}
                                       : not_joint(now, what);
  }

  bool members, sharding;
};

} // namespace

or_refused<ring> complete_change(const ring& now) {
  if (!now.joint())
    return not_joint(now, "complete");
  if (now.job && now.job->paused)
    return refused{"complete: " + the_change(now) + " is paused (allowed: after it is resumed)"};
  auto after = now;
  after.former = std::exchange(after.owners, std::exchange(after.next, {}));
  std::swap(after.kept, after.kept_beside);
  for (auto& b : after.buckets)
    if (b.other)
      b.set(std::exchange(*b.other, b.present()));
  for (auto& m : after.members)
    if (m.state == member_state::joining)
      m.state = member_state::full;
  if (takes_places_of_vacated(now))
    after.last_vacating = now.epoch + 1;
  if (after.job) {
    if (none_of(now.buckets, std::mem_fn(&bucket::counts_per_zone)))
      after.job->members_before.clear();
    after.job->groups_before.clear();
  }
  return as_next_epoch(now, std::move(after));
}

or_refused<ring> settle_change(const ring& now) {
  auto nobody_leaves = none_of(now.members, [](const member& m) { return m.departs(); });
  if (now.joint() || (now.former.empty() && nobody_leaves))
    return refused{"settle: " + (now.joint() ? the_change(now) + " is still under way" : "no change is under way") +
                   " (allowed: after it has been completed)"};
  auto after = now;
  after.former.clear();
  for (auto& b : after.buckets)
    b.other.reset();
  after.job.reset();
  after.members.clear();
  for (const auto& m : now.members) {
    if (!m.departs() && !(planted(bug::vacated_counts_as_gone) && m.is_vacated()))
      after.members.push_back(m);
    else
      after.removed.push_back({m.id, m.name, m.directory});
  }
  take_out_of_groups(after.groups, [&](node_id n) { return after.find(n) == nullptr; });
  return as_next_epoch(now, std::move(after));
}

or_refused<ring> cancel_change(const ring& now, std::optional<uint64_t> job) {
  chosen_jobs chosen{now, job};
  if (auto no = chosen.objection(now, "cancel"))
    return *no;
  auto after = now;
  if (chosen.sharding)
    after.sharding.reset();
  if (!chosen.members)
    return as_next_epoch(now, std::move(after));
  if (contains(now.job->changes, gave_up_partitions))
    return refused{"cancel: the removal is final, because strong partitions have gone on without the removed nodes, "
                   "which would lose their data on a return. Keep their data directories (allowed: a further plan)"};
  after.next.clear();
  after.job.reset();
  for (auto& b : after.buckets) { // Its other settings have applied at once, and stay as far as they fit.
    b.other.reset();
    b.min_in_sync = std::min(b.min_in_sync, b.n);
    b.pr = std::min(b.pr, b.n);
    b.pw = std::min(b.pw, b.n);
  }
  after.members.clear();
  for (const auto& m : now.members) {
    if (m.state == member_state::joining && !has_role(now, m.id))
      continue; // Not in `removed`: it never owned anything that others relied on.
    after.members.push_back(m);
    if (!m.is_vacated())
      after.members.back().state = m.state == member_state::joining ? member_state::leaving : member_state::full;
    for (const auto& before : now.job->members_before) {
      if (before.id == m.id) { // Only what a plan may change: an address may have changed meanwhile.
        after.members.back().state = before.state; // Who was leaving then is not empty yet.
        after.members.back().weight = before.weight;
        after.members.back().zone = before.zone;
      }
    }
    if (m.expelled != 0 && after.members.back().state != member_state::gone)
      return refused{"cancel: the removal of " + m.name +
                     " is final, because full disks needed the space of its tombstones, so its data would revive "
                     "deleted keys (allowed: a further plan, such as the join of an empty node)"};
  }
  after.groups = now.job->groups_before;
  after = as_next_epoch(now, std::move(after));
  if (is_settling(after)) // Strong partitions have to move back, or the change before has not ended.
    after.job = topology_job{after.epoch, {"cancel job " + std::to_string(now.job->id)}};
  return after;
}

or_refused<ring> pause_change(const ring& now, bool paused, std::optional<uint64_t> job) {
  auto what = std::string(paused ? "pause" : "resume");
  chosen_jobs chosen{now, job};
  if (auto no = chosen.objection(now, what))
    return *no;
  if ((!chosen.members || now.job->paused == paused) && (!chosen.sharding || now.sharding->paused == paused))
    return refused{what + ": " + the_change(now, job) + (paused ? " already is paused" : " is not paused") +
                   " (allowed: " + (paused ? "resume" : "pause") + ")"};
  auto after = now;
  if (chosen.members)
    after.job->paused = paused;
  if (chosen.sharding) {
    after.sharding->paused = paused;
    after.sharding->has_failed = now.sharding->has_failed && paused;
  }
  return as_next_epoch(now, std::move(after));
}

} // namespace crema::protocol
