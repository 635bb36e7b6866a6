#include "protocol/topology/topology_plan.hpp"

#include "base/counted_noun.hpp"
#include "base/error_words.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/copysets.hpp"
#include "protocol/ring/table_sections.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/sizes/byte_balance.hpp"
#include "protocol/topology/kept_in_plans.hpp"
#include "protocol/topology/sharding_plan.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_moves.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

namespace crema::protocol {

namespace {

/// What those who stay have, or are about to have, in the order in which it should be kept: what they are to own, and
/// after it what they own, which costs nothing to keep either.
ring_table held(const ring_table& owners, const ring_table& wanted) {
  auto table = wanted;
  for (size_t p = 0; p < table.size(); ++p)
    for (auto node : owners[p])
      if (!contains(table[p], node))
        table[p].push_back(node);
  return table;
}

ring_table with_replacements(ring_table table, const std::map<node_id, node_id>& replaced) {
  for (auto& row : table)
    for (auto& node : row)
      if (auto i = replaced.find(node); i != replaced.end())
        node = i->second;
  return table;
}

/// @param owners of now, as far as they hold something.
ring_table deal(const ring& now, const ring_table& owners, const ring_table& wanted, const topology_draft& draft) {
  if (draft.only_replaced)
    return wanted;
  auto had = now.joint() ? held(owners, wanted) : wanted;
  return deal_sections(now, had, [&draft](const ring_table& rows) { return draft.deal(rows); });
}

/// Copies that the change under way does not already make.
size_t beyond(const std::vector<partition_copy>& made, const ring& now) {
  std::set<std::pair<size_t, node_id>> under_way;
  for (const auto& copy : copies_to_make(now.owners, now.next, places_of(now)))
    under_way.emplace(copy.partition, copy.to);
  return static_cast<size_t>(count_if(
      made, [&under_way](const partition_copy& copy) { return !under_way.contains({copy.partition, copy.to}); }));
}

/// The table with copysets, if a plan should take it instead of `next`. Joins take it if it copies no more data, or
/// in a young cluster of `crema serve`. A rebalance that has nothing else to do takes it at any cost.
std::optional<ring_table> better_with_copysets(const ring& now, const ring_table& running, const ring_table& next,
                                               const std::vector<topology_change>& changes, const topology_draft& draft,
                                               const bytes_by_vnode& bytes) {
  auto is_requested = changes.size() == 1 && std::holds_alternative<rebalance>(changes.front()) && next == running;
  auto only_joins = all_of(changes, [](const auto& x) { return std::holds_alternative<join_node>(x); });
  if (!(is_requested || only_joins) || !draft.groups.empty() ||
      all_of(now.buckets, std::mem_fn(&bucket::in_one_partition)))
    return std::nullopt;
  auto divide = [&draft](const ring_table& rows) {
    return claim_copysets(rows, draft.staying(), draft.owners_per_partition);
  };
  auto table = balance_bytes(now, deal_sections(now, running, divide), draft, bytes, true);
  auto cost_of = [&](const ring_table& x) {
    auto made = copies_to_make(now.owners, x, places_of(now, draft.buckets));
    return now.joint() ? beyond(made, now) : made.size();
  };
  uint64_t total = 0;
  for (const auto& [vnode, size] : bytes)
    total += size;
  auto is_young = !bytes.empty() && total <= (is_served(now) ? young_cluster_bytes_max : 0);
  if (has_fewer_peers(rows_of_shards(now, table), rows_of_shards(now, next)) &&
      (is_requested || is_young || cost_of(table) <= cost_of(next)))
    return table;
  return std::nullopt;
}

/// The copies that the rows in use lack among the members that stay.
size_t refills_needed(const ring_table& rows, const topology_draft& draft) {
  std::set<node_id> staying;
  for (const auto& m : draft.staying())
    staying.insert(m.id);
  size_t count = 0, width = std::min<size_t>(draft.owners_per_partition, staying.size());
  for (const auto& row : rows) {
    auto kept = count_if(row, [&staying](node_id x) { return staying.contains(x); });
    count += row.empty() ? 0 : width - std::min(width, static_cast<size_t>(kept));
  }
  return count;
}

topology_job job_of(const ring& now, const std::vector<topology_change>& changes) {
  topology_job job{now.epoch + 1, {}, false, now.members, now.groups};
  if (now.joint() && now.job)
    job = *now.job;
  for (const auto& c : changes)
    job.changes.push_back(to_words(c));
  return job;
}

} // namespace

void learn_directories(std::vector<member>& members, const std::map<node_id, uint64_t>& directories) {
  for (auto& m : members)
    if (auto i = directories.find(m.id); m.directory == 0 && i != directories.end())
      m.directory = i->second;
}

namespace {

/// Replaces db numbers by the names of their buckets. An unknown number stays, and is refused like an unknown name.
std::vector<topology_change> with_bucket_names(const ring& now, std::vector<topology_change> changes) {
  auto resolve = [&now](std::string& name) {
    auto found = std::find_if(now.buckets.begin(), now.buckets.end(),
                              [&name](const bucket& b) { return std::to_string(b.db) == name; });
    if (found != now.buckets.end())
      name = found->name;
  };
  for (auto& change : changes)
    if (auto* set = std::get_if<set_bucket>(&change))
      resolve(set->name);
    else if (auto* drop = std::get_if<drop_bucket>(&change))
      resolve(drop->name);
    else if (auto* shard = std::get_if<shard_bucket>(&change))
      resolve(shard->name);
  return changes;
}

/// A change that is completed waits until who leaves has handed over what it has. If it died meanwhile, an operator may
/// say so: it is not waited for any more. Nothing: it is something else that is wanted.
std::optional<topology_plan> give_up_leaving(const ring& now, const std::vector<topology_change>& changes,
                                             const member_doubts& doubts) {
  if (now.former.empty() || changes.empty())
    return std::nullopt;
  topology_plan plan;
  plan.after = now;
  for (const auto& change : changes) {
    const auto* removal = std::get_if<remove_node>(&change);
    auto& members = plan.after.members;
    auto member = removal == nullptr ? members.end() : std::find_if(members.begin(), members.end(), [&](const auto& m) {
      return m.name == removal->name && m.state == member_state::leaving;
    });
    if (member == members.end())
      return std::nullopt;
    member->state = member_state::gone;
    if (plan.after.job)
      plan.after.job->changes.push_back(to_words(change));
  }
  plan.take(losses_without(now, gone_members(plan.after.members), doubts));
  plan.nodes = shares(now, owners_in_use(now), owners_in_use(now), plan.after.members);
  plan.after = as_next_epoch(now, std::move(plan.after));
  return plan;
}

/// Appends the owners that a new bucket with n_per_zone needs. No other bucket uses those places, so nothing is copied.
ring with_places_for_new_buckets(ring now, const topology_draft& draft) {
  auto width = widest(places_of(now));
  auto needs_more = [&](const bucket& b) {
    return b.zones.n_per_zone != 0 && b.n > width && now.find_bucket(b.id) == nullptr;
  };
  if (now.job || !now.groups.empty() || now.owners.front().size() < width || none_of(draft.buckets, needs_more))
    return now;
  auto rows = in_use(now.owners, width);
  auto dealt = claim(rows, draft.staying(), now.partitions(), draft.owners_per_partition);
  for (size_t p = 0; p < rows.size(); ++p) {
    auto& row = rows[p];
    auto placed = owners_by_zone(row, width, now.members);
    auto wanted = owners_by_zone(dealt[p], draft.owners_per_partition, now.members);
    for (auto node : dealt[p])
      if (const auto& zone = now.find(node)->zone;
          std::count(row.begin(), row.end(), node) == 0 && placed[zone] < wanted[zone]) {
        ++placed[zone];
        row.push_back(node);
      }
    if (row.size() != dealt[p].size())
      return now;
  }
  now.owners = std::move(rows);
  return now;
}

/// Buckets come and go, and are set, whatever is done to the members meanwhile, as long as nothing has to move.
/// Nothing: it is something else that is wanted, or it cannot be done.
std::optional<topology_plan> change_buckets_only(const ring& now, const std::vector<topology_change>& changes,
                                                 const planning& given) {
  auto drafted = draft_topology(now, changes);
  const auto* draft = std::get_if<topology_draft>(&drafted);
  if (changes.empty() || draft == nullptr || !draft->only_buckets)
    return std::nullopt;
  topology_plan plan;
  plan.after = with_places_for_new_buckets(now, *draft);
  plan.after.buckets = on_their_way(plan.after, *draft);
  plan.after.next_bucket = draft->next_bucket;
  for (const auto& b : draft->buckets) {
    const auto* before = now.find_bucket(b.id);
    auto wide = b.n > plan.after.owners.front().size() || (now.joint() && b.n > now.next.front().size());
    if (before == nullptr ? wide && !fits_every_row(now, b) : b.present() != numbers_to_be(now, *before))
      return std::nullopt; // Something has to move.
    if (before == nullptr && b.zones.n_per_zone != 0 &&
        (now.job || obstacle_in_table(b.present(), plan.after.owners, now.members)))
      return std::nullopt; // A table may not fit the zones.
  }
  if (plan.after.buckets == now.buckets)
    return std::nullopt;
  learn_directories(plan.after.members, given.directories);
  if (plan.after.origin == 0)
    plan.after.origin = given.origin;
  plan.nodes = shares(now, owners_in_use(now), owners_in_use(now), plan.after.members);
  plan.warnings = bucket_warnings(now, plan.after);
  plan.after = as_next_epoch(now, std::move(plan.after));
  return plan;
}

/// Nobody goes by what was before any more.
ring settled(ring now) {
  if (now.former.empty())
    return now;
  now.former.clear();
  for (auto& b : now.buckets)
    b.other.reset();
  return now;
}

/// Rule S2. Hosts count more than zones when a table is dealt, a replacement deals none, and a group may lack a zone.
std::string why_zones_lack_copies(const ring& now, const topology_draft& draft, const ring_table& next,
                                  const kept_rows& kept) {
  if (planted(bug::replace_ignores_zones) && !draft.replaced.empty())
    return {};
  for (const auto& b : draft.buckets)
    if (auto obstacle = b.zones.n_per_zone == 0
                            ? std::nullopt
                            : obstacle_in_table(b.present(), table_of_bucket(now, b, next, kept), draft.members))
      return "bucket " + b.name + ": n_per_zone " + obstacle->what +
             " (allowed: " + (draft.only_replaced ? std::string{phrase::needs_rebalance} + ", and " : "") +
             obstacle->allowed + ")";
  return {};
}

bool is_back(const ring& now, node_id vacated, const topology_state& state) {
  auto told = state.progress.find(vacated);
  return state.directories.contains(vacated) && told != state.progress.end() && told->second.epoch >= now.last_vacating;
}

/// A leaving member votes and is waited for, so an absent one would stall the change and could cost the majority.
std::string why_vacated_cannot_leave(const ring& now, const topology_draft& draft, const topology_state& state) {
  for (const auto& m : draft.members)
    if (m.state == member_state::leaving && now.is_vacated(m.id) && !is_back(now, m.id, state))
      return m.name +
             " is vacated and absent, so it cannot hand over its writes (allowed: after its return; if it is gone for "
             "good, the plan `remove " +
             m.name + "` or `replace " + m.name + " NEW_NODE gone`)";
  return {};
}

/// A vacated member gets no share by itself while another member is dead. So a removal that would leave too few members
/// gives a share to vacated members that are back.
std::vector<topology_change> with_needed_returns(const ring& now, std::vector<topology_change> changes,
                                                 const topology_state& state) {
  auto is_allowed = [&now](const auto& x) {
    auto drafted = draft_topology(now, x);
    const auto* draft = std::get_if<topology_draft>(&drafted);
    return draft != nullptr && none_of(draft->buckets, [draft](const bucket& b) {
             return obstacle_in_vacated(b.zones.n_per_zone, draft->members).has_value();
           });
  };
  auto is_removal = [](const topology_change& x) { return std::holds_alternative<remove_node>(x); };
  if (none_of(changes, is_removal) || is_allowed(changes))
    return changes;
  auto more = changes;
  for (const auto& m : now.members)
    if (m.is_vacated() && !is_being_vacated(now, m.id) && is_back(now, m.id, state)) {
      more.emplace_back(return_node{m.name});
      if (is_allowed(more))
        return more;
    }
  return changes;
}

/// Rule R5. Who is gone by now reads nothing from anybody, and nobody from it.
std::string why_not_to_follow(const ring& now, const topology_draft& draft, const topology_state& state) {
  auto with_gone = now;
  with_gone.members = draft.members;
  if (unsettled_rows(with_gone, state).empty())
    return {};
  return "the change of epoch " + std::to_string(now.job ? now.job->id : now.epoch) + " is not settled yet: it waits " +
         waits_for(with_gone, state) +
         " (allowed: as soon as enough of them are heard; and to remove members that are dead)";
}

} // namespace

or_refused<topology_plan> plan_topology(const ring& now, const std::vector<topology_change>& asked,
                                        const planning& given) {
  const auto changes = with_needed_returns(now, with_bucket_names(now, asked), given.state);
  if (const auto* shard = changes.size() == 1 ? std::get_if<shard_bucket>(&changes.front()) : nullptr)
    return plan_sharding(now, *shard, given);
  if (auto plan = give_up_leaving(now, changes, given.doubts))
    return std::move(*plan);
  if (auto plan = change_buckets_only(now, changes, given))
    return std::move(*plan);
  if (changes.empty())
    return refused{"nothing is to be changed (allowed: at least one change)"};
  auto drafted = draft_topology(now, changes);
  if (auto* no = std::get_if<refused>(&drafted))
    return *no;
  const auto& draft = std::get<topology_draft>(drafted);
  if (auto why = why_vacated_cannot_leave(now, draft, given.state); !why.empty())
    return refused{why};
  if (auto why = why_not_to_follow(now, draft, given.state); !why.empty())
    return refused{why};

  auto places = places_of(now, draft.buckets);
  auto owners = now.groups.empty() ? in_use(now.owners, widest(places)) : now.owners;
  const auto& running = now.joint() ? now.next : owners;
  auto next = deal(now, owners, with_replacements(running, draft.replaced), draft);
  if (!draft.only_replaced && !(draft.only_buckets && next == running))
    next = balance_bytes(now, std::move(next), draft, given.bytes);
  if (given.wants_copysets)
    next = better_with_copysets(now, running, next, changes, draft, given.bytes).value_or(next);
  auto kept = rows_kept_by_plan(now, draft, next);
  if (auto why = why_zones_lack_copies(now, draft, next, kept); !why.empty())
    return refused{why};
  auto buckets = on_their_way(settled(now), draft);
  if (next == running && draft.members == now.members && draft.groups == now.groups && buckets == now.buckets)
    return refused{"this would change nothing (allowed: at least one change that does)"};

  topology_plan plan;
  auto made = copies_to_make(now.owners, next, places);
  plan.transfers = transfers(now.owners, made, places, draft.members, given.bytes);
  plan.moved = made.size();
  plan.added = now.joint() ? beyond(made, now) : plan.moved;
  auto least = now.joint() ? moves_at_least(held(owners, now.next), {}, draft) : moves_at_least(owners, places, draft);
  if (partitions_in_use(now).size() < now.partitions()) // Unused partitions can even out the numbers for free.
    least = refills_needed(rows_in_use(now, running), draft);
  plan.added_at_least = draft.only_replaced ? plan.added : std::min(plan.added, least);
  plan.lost = lost_partitions(now.owners, places, draft.members);
  plan.warnings = warnings(now, draft, next);
  if (auto lost = kept_rows_lost(now, draft.members); lost > 0) {
    plan.lost = std::max(plan.lost, lost);
    plan.warnings.push_back(number(lost, "partition") +
                            " that could not move yet: all owners are gone, and what only they had is lost");
  }
  plan.take(losses_without(now, gone_members(draft.members), given.doubts));

  auto after = now;
  after.former.clear();
  after.unsettled.clear();
  after.members = draft.members;
  learn_directories(after.members, given.directories);
  after.groups = draft.groups;
  after.next_id = draft.next_id;
  after.buckets = std::move(buckets);
  after.next_bucket = draft.next_bucket;
  if (after.origin == 0)
    after.origin = given.origin;
  auto nobody_comes_or_goes =
      all_of(draft.members, [](const member& m) { return m.state == member_state::full || m.is_vacated(); });
  if (next == owners && kept == now.kept && nobody_comes_or_goes && !change_quorums(after.buckets)) {
    after.next.clear();
    after.job.reset();
  } else {
    after.next = std::move(next);
    after.kept_beside = std::move(kept);
    after.job = job_of(now, changes);
  }
  plan.nodes = shares(now, in_use(now.owners, widest(places)),
                      after.joint() ? next_in_use(after) : owners_in_use(after), draft.members);
  for (auto& text : bucket_warnings(now, after))
    plan.warnings.push_back(std::move(text));
  plan.after = as_next_epoch(now, std::move(after));
  return plan;
}

} // namespace crema::protocol
