#include "protocol/topology/topology_epoch.hpp"

#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/expulsion.hpp"
#include "protocol/topology/sharding_job.hpp"

#include <cassert>
#include <iterator>
#include <utility>

namespace crema::protocol {

namespace {

/// The row beside the owners of whom writes need a quorum too; empty where it is theirs.
std::vector<node_id> other_row(const ring& x, const ring_table& table, size_t p) {
  return p >= table.size() || table[p] == x.owners[p] ? std::vector<node_id>{} : table[p];
}

void drop_strangers(const ring& x, kept_rows& rows) {
  for (auto own = rows.begin(); own != rows.end();) {
    auto& row = own->second;
    std::erase_if(row, [&x](node_id node) { return x.find(node) == nullptr; });
    own = row.empty() || x.find_bucket(own->first.bucket) == nullptr ? rows.erase(own) : std::next(own);
  }
}

/// When a joint change is completed or given up, the vnodes that took no part in it go on settling.
void resume_settling(ring& x) {
  if (x.former.empty()) {
    x.former = x.owners;
    x.kept_beside = x.kept;
  }
  for (auto& [vnode, row] : std::exchange(x.unsettled, {}))
    x.kept_beside[vnode] = std::move(row);
}

/// Rule R1 for the vnodes that have a kept row in either ring.
void note_kept_changes(const ring& now, ring& after) {
  for (const auto* rows : {&now.kept, &now.kept_beside, &std::as_const(after).kept, &std::as_const(after).kept_beside})
    for (const auto& own : *rows) {
      auto p = own.first.partition;
      const auto *was = now.find_bucket(own.first.bucket), *is = after.find_bucket(own.first.bucket);
      if (was != nullptr && is != nullptr &&
          (now.owners_of(p, *was) != after.owners_of(p, *is) ||
           now.also_written(p, *was) != after.also_written(p, *is)))
        after.since[p] = after.epoch;
    }
}

/// In a cluster that has never had a db 0, connections start in another bucket. After a drop they must not.
void note_dropped_db_0(const ring& now, ring& after) {
  auto has_db_0 = [](const bucket& b) { return b.db == 0; };
  if (const auto* had = first_where(now.buckets, has_db_0); (had != nullptr) != any_of(after.buckets, has_db_0))
    after.settings = after.settings.with({{setting::dropped_db_0, had != nullptr ? std::to_string(had->id) : ""}});
}

} // namespace

void review_buckets(const ring& now, ring& after) {
  note_dropped_db_0(now, after);
  review_sharding(now, after);
  std::erase_if(after.roles, [&](const auto& x) { return after.find_bucket(x.first.bucket) == nullptr; });
  if (!after.joint() && !after.unsettled.empty())
    resume_settling(after);
  if (!after.joint() && after.former.empty())
    after.kept_beside.clear();
  for (auto* rows : {&after.kept, &after.kept_beside, &after.unsettled})
    drop_strangers(after, *rows);
}

ring as_next_epoch(const ring& now, ring after) {
  assert(keeps_expulsions(now, after));
  after.epoch = now.epoch + 1;
  after.since.resize(after.owners.size());
  review_buckets(now, after);
  auto same_numbers = all_of(after.buckets, [&](const bucket& b) {
    if (b.counts_per_zone() && moves_between_zones(now.members, after.members))
      return false;
    const auto* before = now.find_bucket(b.id);
    return before == nullptr ? !b.other : before->present() == b.present() && before->other == b.other;
  });
  for (size_t p = 0; p < after.owners.size(); ++p) {
    auto same = same_numbers && now.owners[p] == after.owners[p] &&
                other_row(now, now.next, p) == other_row(after, after.next, p) &&
                other_row(now, now.former, p) == other_row(after, after.former, p);
    after.since[p] = same ? now.since_of(static_cast<partition_id>(p)) : after.epoch;
  }
  note_kept_changes(now, after);
  return after;
}

} // namespace crema::protocol
