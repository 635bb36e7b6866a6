#include "protocol/topology/topology_force.hpp"
#include "protocol/topology/kept_in_plans.hpp"

#include "base/counted_noun.hpp"
#include "protocol/partition_ranges.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/claim_groups.hpp"
#include "protocol/ring/table_sections.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_moves.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/zone_risks.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema::protocol {

namespace {

bool votes(const member& m) { return m.votes() || m.state == member_state::gone; }

class forcing {
public:
  forcing(const ring& now, const force_given& given) : now_(now), given_(given) {}

  or_refused<topology_plan> run(const std::vector<std::string>& names) {
    if (auto why = take(names); !why.empty())
      return refused{why};
    if (auto why = check_majorities(); !why.empty())
      return refused{why};
    if (names.empty())
      return with_new_directories_only();
    auto settles = !now_.former.empty() || !now_.unsettled.empty();
    auto base = without_lost();
    if (!settles)
      derive_next_numbers(base);
    auto wanted = dealt(base);
    topology_plan plan;
    warn_of_lowered_numbers(base, plan);
    find_owners(base, wanted);
    warn_of_lost_partitions(plan);
    lower_local_quorums(base);
    warn_of_writes(plan);
    if (settles)
      plan.warnings.push_back("the change that was completed is settled first: only after that copies are made again, "
                              "by `crema ctl plan rebalance` and `crema ctl commit`");
    else
      add_moves(base, wanted, plan);
    plan.nodes = shares(now_, owners_in_use(now_), in_use(settles ? base.owners : wanted, widest(places_of(base))),
                        now_.members);
    base.job = job_of(base, settles);
    if (!settles)
      base.kept_beside = next_kept_rows(base, wanted);
    if (!settles && (wanted != base.owners || base.kept_beside != base.kept || change_quorums(base.buckets)))
      base.next = std::move(wanted);
    keep_roles_of_members(base);
    plan.after = numbered(std::move(base));
    if (plan.after.joint()) {
      plan.after.job->id = plan.after.epoch;
      plan.after.job->members_before = plan.after.members;
    }
    warn_of_zones(plan);
    return plan;
  }

private:
  topology_plan with_new_directories_only() const {
    topology_plan plan;
    auto base = now_;
    name_directories(base);
    plan.after = numbered(std::move(base));
    plan.nodes = shares(now_, owners_in_use(now_), owners_in_use(now_), now_.members);
    plan.at_risk = now_.partitions();
    for (const auto& b : now_.buckets)
      plan.buckets_at_risk.insert(b.name);
    plan.warnings.emplace_back("members vote again with the data directories that they have now. Writes, users and "
                               "changes of the members that came after those directories were copied are lost, unless "
                               "another member has them");
    return plan;
  }

  /// A member with another directory than before has a vote again, and is not in sync with any strong partition.
  void name_directories(ring& x) const {
    if (x.origin == 0)
      x.origin = given_.plan.origin;
    for (auto& m : x.members) {
      auto known = given_.plan.directories.find(m.id);
      if (known == given_.plan.directories.end() || known->second == m.directory ||
          (m.directory != 0 && !given_.reachable.contains(m.id)))
        continue;
      m.directory = known->second;
      drop_roles(x, m.id);
    }
  }

  ring numbered(ring x) const {
    number_it(x, now_.epoch + 1); // Then it is the same wherever the same is known.
    number_it(x, given_.number(x));
    return x;
  }

  std::string take(const std::vector<std::string>& names) {
    for (const auto& name : names) {
      const auto* m = now_.find(name);
      if (m == nullptr) {
        std::vector<std::string> all;
        all.reserve(now_.members.size());
        for (const auto& each : now_.members)
          all.push_back(each.name);
        return "force-epoch remove " + name + ": there is no such node (allowed: one of " + listed(all) + ")";
      }
      if (given_.reachable.contains(m->id))
        return "force-epoch remove " + name + ": it can be reached, so it is not gone (allowed: members that are)";
      if (!lost_.insert(m->id).second)
        return "force-epoch remove " + name + ": named twice (allowed: once)";
      changes_.push_back("force: " + to_words(remove_node{name}));
    }
    for (const auto& m : now_.members)
      if (m.expelled != 0 && !names.empty())
        lost_.insert(m.id);
    return {};
  }

  bool stays_vacated(const member& m) const { return m.is_vacated() && !given_.reachable.contains(m.id); }

  std::string check_majorities() const {
    std::vector<std::string> there, left, silent, unknown;
    size_t voters = 0, after = 0, reached = 0;
    for (const auto& m : now_.members) {
      auto known = m.directory != 0 || given_.plan.directories.contains(m.id);
      voters += votes(m) ? 1 : 0;
      if (votes(m) && given_.voting.contains(m.id))
        there.push_back(m.name);
      if (lost_.contains(m.id) || (lost_.empty() && !m.votes()) || stays_vacated(m))
        continue;
      ++after;
      reached += given_.reachable.count(m.id);
      if (!given_.reachable.contains(m.id))
        silent.push_back(m.name);
      if (!known)
        unknown.push_back(m.name);
    }
    if (there.size() > voters / 2)
      return "a majority of the members can be reached, " + std::to_string(there.size()) + " of " +
             std::to_string(voters) + " (" + listed(there) +
             "): nothing has to be forced (allowed: `crema ctl plan remove ...`, `crema ctl commit`; and this, if that "
             "has just failed)";
    if (!unknown.empty())
      return listed(unknown) + " would be left, but no data directory of it was ever met, so it could not vote "
                               "(allowed: as soon as it is there; or name it too)";
    if (reached <= after / 2)
      return "of the " + std::to_string(after) + " members that would be left only " + std::to_string(reached) +
             " can be reached, no majority again: " + listed(silent) +
             " cannot (allowed: when they are there; or name those too that are gone for good)";
    return {};
  }

  ring_table left_of(const ring_table& table) const {
    auto rows = table;
    for (auto& row : rows)
      std::erase_if(row, [this](node_id x) { return lost_.contains(x); });
    return rows;
  }

  ring without_lost() const {
    auto base = now_;
    name_directories(base);
    for (auto m : std::exchange(base.members, {})) {
      if (lost_.contains(m.id)) {
        base.removed.push_back({m.id, m.name, m.directory});
        continue;
      }
      if (m.is_vacated() ? !stays_vacated(m) : now_.former.empty())
        m.state = member_state::full;
      else if (m.is_vacated())
        m.state = member_state::vacated;
      base.members.push_back(std::move(m));
    }
    take_out_of_groups(base.groups, [this](node_id x) { return lost_.contains(x); });
    base.owners = left_of(now_.owners);
    base.former = left_of(now_.former);
    base.next.clear();
    if (now_.former.empty()) // Numbers that were to be are given up as well.
      for (auto& b : base.buckets)
        b.other.reset();
    return base;
  }

  topology_draft draft_of(const ring& base) const {
    topology_draft draft;
    for (const auto& m : base.members)
      if (m.stays() || none_of(base.members, [](const member& x) { return x.stays(); }))
        draft.members.push_back(m);
    draft.groups = base.groups;
    for (const auto& b : base.buckets)
      draft.owners_per_partition = std::max(
          draft.owners_per_partition,
          base.groups.empty() ? std::min(base.former.empty() ? b.beside().n : b.n, copies_max) : b.least_copies());
    return draft;
  }

  static kept_rows next_kept_rows(const ring& base, const ring_table& wanted) {
    topology_draft draft;
    draft.members = base.members;
    draft.groups = base.groups;
    draft.buckets = base.buckets;
    for (auto& b : draft.buckets)
      b.set(b.beside());
    return rows_kept_by_plan(base, draft, wanted);
  }

  /// Numbers that no longer fit are lowered, because a forced epoch cannot be refused for them.
  void derive_next_numbers(ring& base) const {
    const auto staying = draft_of(base).members;
    for (auto& b : base.buckets) {
      if (b.zones.n_per_zone == 0)
        continue;
      auto next = b;
      derive_zone_numbers(next, staying);
      b.other = quorums{next.n, std::min(next.r, next.n), std::min(next.w, next.n), next.zones};
      b.min_in_sync = std::min(b.min_in_sync, next.n);
    }
  }

  /// N, local quorums and quorums of the usual size grow again when the zones return. These numbers do not.
  void warn_of_lowered_numbers(const ring& base, topology_plan& plan) const {
    for (const auto& b : base.buckets) {
      const auto& before = *now_.find_bucket(b.id);
      auto regrown = b;
      regrown.set(b.beside());
      derive_zone_numbers(regrown, now_.members);
      std::string settings;
      auto add = [&settings](const char* name, uint32_t was, uint32_t becomes) {
        if (becomes < was)
          settings += std::string{" "} + name + "=" + std::to_string(was);
      };
      add("r", before.r, regrown.r);
      add("w", before.w, regrown.w);
      add("min_in_sync", before.min_in_sync, regrown.min_in_sync);
      if (!settings.empty())
        plan.warnings.push_back("bucket " + b.name + " keeps only " + std::to_string(b.beside().n) +
                                " of its copies, so its quorums are lowered, and stay lower when nodes join. Then "
                                "restore them: `crema ctl bucket set " +
                                b.name + settings + "`");
    }
  }

  /// Rule S4 for the rows that have lost owners.
  static void lower_local_quorums(ring& base) {
    for (auto& b : base.buckets)
      for (size_t p = 0; p < base.owners.size() && b.zones.n_per_zone != 0; ++p) {
        auto majority = smallest_local_majority(owners_by_zone(base.owners[p], b.n, base.members));
        b.r = b.zones.local_r ? std::min(b.r, majority) : b.r;
        b.w = b.zones.local_w ? std::min(b.w, majority) : b.w;
      }
  }

  static void warn_of_zones(topology_plan& plan) {
    const auto& after = plan.after;
    for (const auto& b : after.buckets)
      if (auto obstacle = obstacle_in_table(b.beside(), after.next, after.members))
        plan.warnings.push_back("bucket " + b.name + ": n_per_zone " + obstacle->what);
    for (auto& risk : zone_risks(after))
      plan.warnings.push_back(std::move(risk));
  }

  ring_table dealt(const ring& base) const {
    auto draft = draft_of(base);
    return deal_sections(base, base.owners, [&draft](const ring_table& rows) {
      auto count = static_cast<uint32_t>(rows.size());
      return draft.groups.empty() ? claim(rows, draft.members, count, draft.owners_per_partition)
                                  : claim_groups(rows, draft.members, draft.groups, count);
    });
  }

  /// For partitions of which no owner is left: who has a part of it, or else who is to own it.
  void find_owners(ring& base, const ring_table& wanted) const {
    auto next = left_of(now_.next);
    for (size_t p = 0; p < base.owners.size(); ++p) {
      auto has_some = [p](const ring_table& rows) { return p < rows.size() && !rows[p].empty(); };
      if (base.owners[p].empty())
        base.owners[p] = has_some(next) ? next[p] : has_some(base.former) ? base.former[p] : wanted[p];
      if (p < base.former.size() && base.former[p].empty())
        base.former[p] = base.owners[p];
    }
  }

  /// A bucket with few copies can lose all of its owners in a row that keeps others.
  void warn_of_lost_partitions(topology_plan& plan) const {
    std::set<uint32_t> lost;
    for (const auto& b : now_.buckets)
      for (auto partition : partitions_in_use(now_, b))
        if (auto owners = now_.owners_of(partition, b); all_of(owners, [this](node_id x) { return lost_.contains(x); }))
          lost.insert(partition);
    plan.lost = static_cast<uint32_t>(lost.size());
    if (!lost.empty())
      plan.warnings.push_back(number(lost.size(), "partition") +
                              " whose owners are all gone: all that was in them is lost, but for what others took for "
                              "them while they were down: " +
                              ranges(std::vector<uint32_t>{lost.begin(), lost.end()}));
  }

  void add_moves(const ring& base, const ring_table& wanted, topology_plan& plan) const {
    auto draft = draft_of(base);
    auto places = places_of(base);
    auto made = copies_to_make(base.owners, wanted, places);
    plan.transfers = transfers(base.owners, made, places, base.members, given_.plan.bytes);
    plan.moved = plan.added = made.size();
    plan.added_at_least = std::min(plan.added, moves_at_least(base.owners, places, draft));
    for (auto& warning : warnings(base, draft, wanted))
      plan.warnings.push_back(std::move(warning));
  }

  topology_job job_of(const ring& base, bool settles) const {
    topology_job job;
    if (settles && now_.job)
      job = *now_.job;
    else
      job = {0, {}, false, base.members, base.groups};
    job.changes.insert(job.changes.end(), changes_.begin(), changes_.end());
    return job;
  }

  /// Acknowledged writes of which all copies may be gone.
  void warn_of_writes(topology_plan& plan) const {
    plan.take(losses_without(now_, lost_, given_.plan.doubts, true));
    plan.warnings.push_back("if they are alive after all: what clients are told there from now on is lost, and they "
                            "stop as soon as they hear of this. Stop them before, if they can be reached by any way");
  }

  /// Everything that depends on the number of the epoch.
  void number_it(ring& x, uint64_t epoch) const {
    x.epoch = epoch;
    x.since.assign(x.owners.size(), epoch); // Who knows what was decided elsewhere meanwhile?
    for (auto& [vnode, roles] : x.roles) {
      roles.since = roles.term = epoch;
      for (const auto& m : now_.members)
        roles.deposed.insert(m.id);
    }
    for (auto& m : x.members) {
      const auto* before = now_.find(m.id);
      m.named = before != nullptr && before->directory == m.directory ? before->named : epoch;
    }
    review_buckets(now_, x);
    if (!x.joint() && x.former.empty())
      x.job.reset(); // Nothing is copied.
  }

  const ring& now_;
  const force_given& given_;
  std::set<node_id> lost_;
  std::vector<std::string> changes_;
};

} // namespace

or_refused<topology_plan> plan_force(const ring& now, const std::vector<std::string>& lost, const force_given& given) {
  return forcing(now, given).run(lost);
}

bool lacks_named_majority(const ring& now, const std::map<node_id, uint64_t>& directories) {
  size_t voters = 0, named = 0;
  for (const auto& m : now.members) {
    auto known = directories.find(m.id);
    voters += m.votes() ? 1 : 0;
    named += m.votes() && (m.directory == 0 || known == directories.end() || known->second == m.directory) ? 1 : 0;
  }
  return 2 * named <= voters;
}

bool has_moved_cleanly(const ring& now, const force_given& given, const std::map<node_id, uint64_t>& clean_copies) {
  return !planted(bug::copies_never_vote) && all_of(now.members, [&](const member& m) {
    auto runs_with = given.plan.directories.find(m.id);
    auto copy = clean_copies.find(m.id);
    return !m.votes() ||
           (given.reachable.contains(m.id) && runs_with != given.plan.directories.end() &&
            (runs_with->second == m.directory || (copy != clean_copies.end() && copy->second == runs_with->second)));
  });
}

} // namespace crema::protocol
