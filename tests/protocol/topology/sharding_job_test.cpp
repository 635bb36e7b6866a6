#include "protocol/topology/sharding_job.hpp"

#include "protocol/sizes/uneven_load.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "tests/protocol/topology_life.hpp"

namespace crema::protocol::sharding_job_test {
namespace {

using step_kind = sharding_step::kind;

/// Five members that have joined one by one, with sixteen dbs of one partition each.
class ShardingJob : public testing::Test {
protected:
  ShardingJob() {
    for (uint16_t db = 0; db < 16; ++db) {
      auto& b = now.buckets.emplace_back();
      b.name = "db" + std::to_string(db);
      b.id = b.db = db;
      b.mode = bucket_mode::strong;
      b.in_one_partition = true;
    }
    change(join_node{node_named(20)});
    change(join_node{node_named(21)});
    enter(deal_roles(now).value());
  }

  void enter(const ring& next) {
    EXPECT_TRUE(decode_ring(encode_ring(next)) == next);
    now = next;
  }

  void change(const topology_change& what) {
    enter(allowed(plan_topology(now, {what}, {})).after);
    if (now.joint())
      enter(allowed(settle_change(allowed(complete_change(now)))));
  }

  void begin(const std::string& db = "0", std::optional<uint32_t> partitions = {}) {
    change(shard_bucket{db, partitions});
    enter(deal_roles(now).value());
  }

  void take(step_kind what) { enter(take_sharding_step(now, {what, 0, "why"}).value()); }

  void fail_over(bucket_id id) {
    auto [vnode, roles] = *now.roles.lower_bound({id, 0});
    enter(with_roles(now, {{vnode, strong::roles_without_primary(roles, roles.in_sync).value()}}).value());
  }

  /// The difference between the members with the most and the fewest copies of the first partitions.
  size_t unevenness(uint32_t partitions = 32) const {
    auto counts = owned({now.owners.begin(), now.owners.begin() + partitions}, 3);
    std::set<size_t> all;
    for (const auto& m : now.members)
      all.insert(counts[m.id]);
    return *all.rbegin() - *all.begin();
  }

  ring now = first_ring(members(3), 3, 256);
};

TEST_F(ShardingJob, TheSwitchKeepsNameNumberAndTheLatestSettings) {
  begin();
  EXPECT_EQ(now.buckets.size(), 16U);
  EXPECT_FALSE(now.is_readable_by(first_with_sharding_jobs - 1));
  set_bucket budget{"db0", {}};
  budget.settings.maxmemory = 1000;
  change(budget);
  EXPECT_EQ(now.hidden.at(0).durability, durability::fsync);
  take(step_kind::switch_over);
  const auto& db = *now.successor_of(0);
  EXPECT_TRUE(db.name == "db0" && db.db == 0 && db.maxmemory == 1000 && db.durability == durability::interval);
  EXPECT_TRUE(db.is_sharded() && db.ordered_pipelines);
  EXPECT_EQ(strong_vnodes(now, db).size(), 32U);
  EXPECT_EQ(listed_buckets(now).front().id, db.id);
  fail_over(0);
  EXPECT_NE(why_refused(cancel_change(now)), "");
  take(step_kind::drop_source);
  EXPECT_EQ(now.roles.size(), 15U + 32U);
  EXPECT_NE(now.successor_of(0), nullptr);
}

TEST_F(ShardingJob, BeginsAgainWithAnotherPrimaryOfTheSourceOnly) {
  begin();
  auto first = *now.sharding;
  fail_over(first.target);
  fail_over(1);
  EXPECT_EQ(now.sharding->target, first.target);
  fail_over(0);
  EXPECT_EQ(now.sharding->id, first.id);
  EXPECT_EQ(now.find_bucket(first.target), nullptr);
  EXPECT_EQ(now.roles.size(), 16U);
  EXPECT_EQ(now.hidden.size(), 1U);
}

TEST_F(ShardingJob, DoesNotSwitchWhilePausedOrFailedAndLeavesNothingWhenItEndsEarly) {
  begin();
  take(step_kind::fail);
  fail_over(0);
  EXPECT_TRUE(now.sharding->paused && now.sharding->has_failed);
  EXPECT_EQ(now.sharding->note, "why");
  EXPECT_FALSE(take_sharding_step(now, {step_kind::switch_over, 0}));
  enter(allowed(pause_change(now, false)));
  EXPECT_FALSE(now.sharding->has_failed);
  enter(allowed(cancel_change(now)));
  EXPECT_FALSE(now.uses_sharding_jobs());
  begin();
  change(drop_bucket{"db0"});
  EXPECT_FALSE(now.uses_sharding_jobs() || now.sharding);
}

TEST_F(ShardingJob, AnOrderThatNamesAJobLeavesTheOtherAlone) {
  begin();
  enter(allowed(plan_topology(now, {join_node{node_named(30)}}, {})).after);
  auto without_sharding = allowed(cancel_change(now, now.sharding->id));
  EXPECT_TRUE(without_sharding.joint() && !without_sharding.sharding);
  auto without_join = allowed(cancel_change(now, now.job->id));
  EXPECT_TRUE(!without_join.joint() && without_join.sharding);
  auto paused = allowed(pause_change(now, true, now.sharding->id));
  EXPECT_TRUE(paused.sharding->paused && !paused.job->paused);
  EXPECT_NE(why_refused(cancel_change(now, now.epoch + 1)).find("not under way"), std::string::npos);
}

TEST_F(ShardingJob, SpreadsItsPartitionsWithoutMovingOtherDbsAndKeepsThemSpread) {
  auto before = now;
  begin();
  for (auto p : partitions_in_use(before))
    EXPECT_EQ(now.owners[p], before.owners[p]);
  EXPECT_LE(unevenness(), 3U);
  take(step_kind::switch_over);
  for (uint32_t node = 30; node < 35; ++node) {
    change(join_node{node_named(node)});
    EXPECT_LE(unevenness(), 1U);
  }
}

TEST_F(ShardingJob, EachDbGetsTheNumberOfPartitionsThatWasChosen) {
  const std::map<bucket_id, uint32_t> chosen{{0, 8}, {1, 256}, {2, 2}, {3, 64}};
  for (auto [db, count] : chosen) {
    begin(std::to_string(db), count);
    enter(take_sharding_step(now, {step_kind::restart, db, "why"}).value());
    enter(take_sharding_step(now, {step_kind::switch_over, db}).value());
  }
  EXPECT_TRUE(now.is_readable_by(first_with_sharding_jobs));
  change(join_node{node_named(30)});
  size_t sections = 0;
  for (uint32_t count : {2, 8, 64, 256})
    EXPECT_LE(unevenness(count), ++sections);
  for (auto [db, count] : chosen)
    EXPECT_EQ(strong_vnodes(now, *now.successor_of(db)).size(), count);
}

TEST_F(ShardingJob, WarnsOfFewerPartitionsThanMembers) {
  auto last_warning = [this](uint32_t count) {
    return allowed(plan_topology(now, {shard_bucket{"0", count}}, {})).warnings.back();
  };
  EXPECT_NE(last_warning(4).find("has 5 nodes"), std::string::npos);
  EXPECT_EQ(last_warning(8).find("has 5 nodes"), std::string::npos);
}

TEST_F(ShardingJob, IsRefusedWithTheReason) {
  auto why = [this](const std::vector<topology_change>& changes) {
    return why_refused(plan_topology(now, changes, {}));
  };
  EXPECT_NE(why({shard_bucket{"16"}}).find("no such bucket"), std::string::npos);
  EXPECT_NE(why({shard_bucket{"0"}, rebalance{}}).find("cannot be combined"), std::string::npos);
  for (uint32_t count : {0, 1, 48, 512})
    EXPECT_NE(why({shard_bucket{"0", count}}).find("a power of two from 2 to 256"), std::string::npos) << count;
  begin();
  EXPECT_NE(why({shard_bucket{"1"}}).find("db0 is being sharded"), std::string::npos);
  take(step_kind::switch_over);
  EXPECT_NE(why({shard_bucket{"0"}}).find("sharded already"), std::string::npos);
}

TEST_F(ShardingJob, IsSuggestedForADbThatFillsItsOwners) {
  auto notes_for = [this](uint64_t bytes) {
    auto [vnode, roles] = *now.roles.begin();
    std::map<uint32_t, size_report> reports;
    reports[to_index(roles.primary)].vnodes.push_back({vnode, 1, bytes});
    return uneven_data(now, combine_reports(now, reports));
  };
  EXPECT_TRUE(notes_for(1'000'000).empty());
  EXPECT_NE(notes_for(100'000'000).at(0).find("`crema ctl bucket shard 0`"), std::string::npos);
}

} // namespace
} // namespace crema::protocol::sharding_job_test
