#include "protocol/topology/sharding_plan.hpp"

#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "base/tunable.hpp"
#include "protocol/link/disk_level.hpp"
#include "protocol/ring/copysets.hpp"
#include "protocol/topology/sharding_job.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_moves.hpp"
#include "protocol/topology/topology_roles.hpp"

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

/// Deals the first rows evenly. A row that some bucket uses keeps its owners, so nothing has to be copied.
/// @returns the number of rows whose owners thereby depart from the even table.
size_t deal_unused_rows(ring& after, const topology_draft& draft, uint32_t count, bool wants_copysets) {
  auto used = partitions_in_use(after);
  auto is_used = [&used](size_t p) { return std::binary_search(used.begin(), used.end(), p); };
  ring_table rows{after.owners.begin(), after.owners.begin() + count};
  auto dealt = draft.deal(rows);
  if (wants_copysets && draft.groups.empty())
    if (auto divided = claim_copysets(rows, draft.staying(), draft.owners_per_partition);
        has_fewer_peers(divided, dealt))
      dealt = std::move(divided);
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

std::string obstacle_to_sharding(const ring& now, const bucket* source) {
  if (source == nullptr)
    return "there is no such bucket (allowed: one of " + joined(now.buckets, ", ", &bucket::name) + ")";
  if (!source->in_one_partition)
    return "it is sharded already (allowed: a strong bucket in one partition)";
  if (now.sharding)
    return "bucket " + now.find_bucket(now.sharding->source)->name +
           " is being sharded (allowed: one bucket at a time; see `crema ctl jobs --watch`)";
  if (now.job || now.joint() || !now.former.empty())
    return "a change of members is under way (allowed: after its end; see `crema ctl jobs --watch`)";
  if (now.keeps_rows_of(source->id))
    return "one of its copies waits for an absent member (allowed: after that member has returned, or was removed)";
  if (now.next_bucket == UINT16_MAX)
    return "there have been too many buckets in the life of this cluster (allowed: 64511 at run time)";
  return {};
}

} // namespace

or_refused<topology_plan> plan_sharding(const ring& now, const shard_bucket& change, const planning& given) {
  auto found = std::find_if(now.buckets.begin(), now.buckets.end(), [&](auto& b) { return b.name == change.name; });
  if (auto why = obstacle_to_sharding(now, found != now.buckets.end() ? &*found : nullptr); !why.empty())
    return refused{to_words(change) + ": " + why};
  auto drafted = draft_topology(now, {});
  if (auto* no = std::get_if<refused>(&drafted))
    return *no;
  auto shards = shards_for(now);
  topology_plan plan;
  plan.after = now;
  plan.after.epoch = now.epoch + 1;
  auto uneven = deal_unused_rows(plan.after, std::get<topology_draft>(drafted), shards, given.wants_copysets);
  begin_sharding(plan.after, found->id, shards);
  learn_directories(plan.after.members, given.directories);
  if (plan.after.origin == 0)
    plan.after.origin = given.origin;
  plan.after = as_next_epoch(now, std::move(plan.after));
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
  return plan;
}

std::string lack_of_room_for_shards(const ring& after, const bytes_by_vnode& bytes,
                                    const std::map<node_id, node_usage>& usage, const disk_view& disks,
                                    uint64_t reserve) {
  const auto& source = *after.find_bucket(after.sharding->source);
  const auto& target = *after.find_bucket(after.sharding->target);
  auto size = bytes.find(strong_vnodes(after, source).front());
  std::map<node_id, uint64_t> needs;
  for (auto vnode : strong_vnodes(after, target))
    for (auto node : owners_to_be(after, vnode))
      needs[node] += size != bytes.end() ? size->second / target.shards : 0;
  auto refusal = [&](node_id node, const std::string& disk) {
    return to_words(shard_bucket{source.name}) + ": " + after.find(node)->name + " needs about " +
           bytes_in_words(needs[node]) + " for its share of a second copy, and its disk " + disk +
           " (allowed: after adding disk space or nodes, or deleting keys)";
  };
  for (auto& [node, needed] : needs) {
    needed += needed / 10;                         // Partitions differ in size.
    if (disks.level_of(node) != disk_level::ample) // Each node applies its own reserve to its level.
      return refusal(node, "is nearly full");
  }
  for (auto [node, needed] : needs) {
    auto told = usage.find(node);
    if (told == usage.end() || told->second.disk_free == 0)
      continue;
    if (auto room = bytes_until_low(told->second.disk_free, reserve, told->second.stored + needed); room < needed)
      return refusal(node, "has room for " + bytes_in_words(room));
  }
  return {};
}

} // namespace crema::protocol
