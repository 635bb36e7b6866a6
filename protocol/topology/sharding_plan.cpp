#include "protocol/topology/sharding_plan.hpp"

#include "base/counted_noun.hpp"
#include "base/error_words.hpp"
#include "base/text.hpp"
#include "base/tunable.hpp"
#include "protocol/ring/copysets.hpp"
#include "protocol/ring/table_sections.hpp"
#include "protocol/topology/shard_placement.hpp"
#include "protocol/topology/sharding_job.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_moves.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

/// As many partitions as a db of `crema serve --sharded` has, and at least one for each member.
uint32_t shards_for(const ring& now) {
  constexpr tunable<size_t> shards_min{32, 2, 4};
  uint32_t shards = 2;
  while (shards < std::max(shards_min(), now.members.size()) && shards < now.partitions())
    shards *= 2;
  return shards;
}

/// Deals the rows of the job's target evenly. A row that some bucket uses keeps its owners, so nothing has to be
/// copied.
/// @returns the number of rows whose owners thereby depart from the even table.
size_t deal_unused_rows(ring& after, const topology_draft& draft, uint32_t count, bool wants_copysets) {
  auto used = partitions_in_use(after);
  auto is_used = [&used](size_t p) { return std::binary_search(used.begin(), used.end(), p); };
  ring_table rows{after.owners.begin(), after.owners.begin() + count};
  auto deal = [&](const ring_table& section) {
    auto dealt = draft.deal(section);
    if (wants_copysets && draft.groups.empty())
      if (auto divided = claim_copysets(section, draft.staying(), draft.owners_per_partition);
          has_fewer_peers(divided, dealt))
        return divided;
    return dealt;
  };
  auto dealt = deal_sections(after, rows, deal);
  size_t uneven = 0;
  for (size_t p = 0; p < count; ++p) {
    auto has_owners = [&](size_t q) {
      return std::is_permutation(rows[p].begin(), rows[p].end(), dealt[q].begin(), dealt[q].end());
    };
    if (!is_used(p) || has_owners(p))
      continue;
    size_t twin = 0;
    while (twin < count && (is_used(twin) || !has_owners(twin)))
      ++twin;
    if (twin < count)
      std::swap(dealt[p], dealt[twin]);
    else
      ++uneven;
  }
  for (size_t p = 0; p < count; ++p)
    if (!is_used(p) && dealt[p].size() == rows[p].size())
      after.owners[p] = std::move(dealt[p]);
  return uneven;
}

std::string obstacle_to_sharding(const ring& now, const bucket* source, uint32_t shards) {
  if (source == nullptr)
    return "there is no such bucket (allowed: one of " + joined(now.buckets, ", ", &bucket::name) + ")";
  if (!source->in_one_partition)
    return "it is sharded already (allowed: a strong bucket in one partition)";
  if (shards < 2 || shards > now.partitions() || (shards & (shards - 1)) != 0)
    return "it cannot have that number of partitions (allowed: a power of two from 2 to " +
           std::to_string(now.partitions()) + ", which is the number of the cluster's partitions)";
  if (now.sharding)
    return "bucket " + now.find_bucket(now.sharding->source)->name +
           " is being sharded (allowed: one bucket at a time; see `crema ctl jobs --watch`)";
  if (now.job || now.joint() || !now.former.empty())
    return std::string{phrase::members_change} + " (allowed: after its end; see `crema ctl jobs --watch`)";
  if (now.keeps_rows_of(source->id))
    return "one of its copies waits for an absent member (allowed: after that member has returned, or was removed)";
  if (now.next_bucket == UINT16_MAX)
    return "there have been too many buckets in the life of this cluster (allowed: 64511 at run time)";
  return {};
}

} // namespace

or_refused<topology_plan> plan_sharding(const ring& now, const shard_bucket& change, const planning& given) {
  auto found = std::find_if(now.buckets.begin(), now.buckets.end(), [&](auto& b) { return b.name == change.name; });
  auto shards = change.partitions.value_or(shards_for(now));
  if (auto why = obstacle_to_sharding(now, found != now.buckets.end() ? &*found : nullptr, shards); !why.empty())
    return refused{to_words(change) + ": " + why};
  auto drafted = draft_topology(now, {});
  if (auto* no = std::get_if<refused>(&drafted))
    return *no;
  topology_plan plan;
  plan.after = now;
  plan.after.epoch = now.epoch + 1;
  begin_sharding(plan.after, found->id, shards);
  auto uneven = deal_unused_rows(plan.after, std::get<topology_draft>(drafted), shards, given.wants_copysets);
  learn_directories(plan.after.members, given.directories);
  if (plan.after.origin == 0)
    plan.after.origin = given.origin;
  plan.after = as_next_epoch(now, std::move(plan.after));
  auto placed = place_shards(plan.after, given);
  if (auto* no = std::get_if<refused>(&placed))
    return *no;
  auto& placement = std::get<shard_placement>(placed);
  plan.after.kept.merge(placement.kept);
  plan.nodes = shares(now, owners_in_use(now), owners_in_use(plan.after), plan.after.members);
  plan.warnings = {
      "bucket " + change.name + " gets " + number(shards, "partition") +
          ", and cannot go back to one. The nodes cannot go back to an older release either",
      "these become slower, by two to three times or more: commands, transactions, scripts and pipelines that write "
      "keys of "
      "several partitions. DBSIZE, KEYS, SCAN and FLUSHDB have to ask all partitions",
      "a script may need a round trip for each key that it has not declared. RENAME copies a collection to the new "
      "partition, and is refused above 128 MiB",
      "keys with the same {tag}, such as {user:7}:cart and {user:7}:name, share a partition and keep their speed. Give "
      "each job queue a {tag} in its name or prefix"};
  if (8 * uneven > shards)
    plan.warnings.emplace_back("other buckets keep its partitions from being spread evenly: `crema ctl plan rebalance` "
                               "and `crema ctl commit` correct that afterwards");
  if (shards < now.members.size())
    plan.warnings.push_back("the cluster has " + number(now.members.size(), "node") +
                            ", so some will be the primary of none of its partitions");
  plan.warnings.insert(plan.warnings.end(), placement.warnings.begin(), placement.warnings.end());
  return plan;
}

} // namespace crema::protocol
