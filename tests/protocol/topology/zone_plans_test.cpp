// Plans for buckets with copies per zone, and the warnings about the loss of a zone.
#include "base/text.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/topology_force.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/zone_risks.hpp"
#include "tests/protocol/topology_life.hpp"

#include <random>

namespace crema::protocol {
namespace {

struct ZonePlans : ::testing::Test {
  /// @param layout has a letter for each node, its zone.
  void found(const std::string& layout, zone_rules rules, bucket_mode mode = {}) {
    auto all = members(static_cast<uint32_t>(layout.size()));
    for (auto& m : all)
      m.zone = layout.substr(to_index(m.id), 1);
    bucket b{"app"};
    b.mode = mode;
    b.sloppy = false;
    b.zones = rules;
    derive_zone_numbers(b, all);
    now = first_ring(all, b.n, 16);
    now.buckets = {b};
  }
  void begin(const std::vector<topology_change>& changes) {
    now = std::get<topology_plan>(plan_topology(now, changes, {})).after;
  }
  void finish() {
    if (now.joint())
      now = allowed(settle_change(allowed(complete_change(now))));
    for (const auto& b : now.buckets)
      EXPECT_FALSE(obstacle_in_table(b.present(), now.owners, now.members));
  }
  quorums after(const std::vector<topology_change>& changes) {
    begin(changes);
    finish();
    return now.buckets[0].present();
  }
  void expect_refusal(const topology_change& change, const std::string& words) const {
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, words, why_refused(plan_topology(now, {change}, {})));
  }

  static constexpr zone_rules local{3, true, true};
  ring now;
};

} // namespace

TEST_F(ZonePlans, TheNumbersFollowTheZones) {
  found("aaabbb", local);
  EXPECT_EQ(after({join_node{node_named(6, "a")}}), (quorums{6, 2, 2, local}));
  EXPECT_EQ(after({join_node{node_named(7, "c")}}), (quorums{7, 1, 1, local}));
  EXPECT_EQ(after({leave_node{"n7"}, remove_node{"n3"}}), (quorums{5, 2, 2, local}));
  found("aabb", {2});
  EXPECT_EQ(after({leave_node{"n0"}}), (quorums{3, 2, 2, {2}}));
}

TEST_F(ZonePlans, EveryRowHasItsCopiesAfterRandomChanges) {
  std::mt19937 random{1};
  found("aabbc", {2, true, true});
  for (uint32_t i = 10; i < 70; ++i) {
    std::string zone(1, "abc"[random() % 3]), name = now.members[random() % now.members.size()].name;
    const topology_change changes[] = {join_node{node_named(i, zone)}, set_zone{name, zone}, leave_node{name}};
    after({changes[i % 3], set_weight{"n" + std::to_string(100 + i), 2}, join_node{node_named(100 + i, zone)}});
    after({remove_node{"n" + std::to_string(100 + i)}});
  }
}

TEST_F(ZonePlans, OwnersMeetWhenLocalMajoritiesChange) {
  found("aaabbb", {3});
  set_bucket to_local{"app", {}};
  to_local.settings.local_r = to_local.settings.local_w = true;
  begin({to_local});
  EXPECT_TRUE(now.buckets[0].owners_must_meet());
  finish();
  begin({set_zone{"n0", "b"}, set_zone{"n3", "a"}});
  EXPECT_TRUE(now.buckets[0].owners_must_meet());
  EXPECT_EQ(now.since_of(0), now.epoch);
  EXPECT_EQ(allowed(complete_change(now)).job.value_or(topology_job{}).members_before.at(0).zone, "a");
  finish();
  begin({join_node{node_named(6, "a")}});
  EXPECT_FALSE(now.buckets[0].owners_must_meet());
}

TEST_F(ZonePlans, RefusesWhatTheZonesDoNotAllow) {
  found("aaaabbb", local);
  expect_refusal(replace_node{"n0", node_named(7, "b")}, "2 of 3 copies in zone \"a\"");
  expect_refusal(join_node{node_named(7)}, "needs the zone of n7");
  set_bucket plain{"app", {}};
  plain.settings.n = 3;
  expect_refusal(plain, "needs n_per_zone");
  create_bucket strong{"shop", {}, conflict_rule::lww, {}, bucket_mode::strong};
  strong.settings.primary_zone = "c";
  expect_refusal(strong, "no node is in zone \"c\"");
  EXPECT_EQ(after({replace_node{"n0", node_named(7, "b")}, rebalance{}}).n, 6U);
}

TEST_F(ZonePlans, ACancelledChangeLeavesNoRuleThatTheTableBreaks) {
  found("aaab", {});
  create_bucket added{"more", {}, conflict_rule::lww, {}};
  added.settings.n_per_zone = 1;
  begin({added, join_node{node_named(4, "c")}});
  EXPECT_EQ(allowed(cancel_change(now)).buckets.at(1).zones.n_per_zone, 0U);
  finish();
  EXPECT_EQ(now.buckets[1].present(), (quorums{3, 2, 2, {1}}));
}

TEST_F(ZonePlans, ANewBucketGetsItsPlacesWithoutAJob) {
  for (const auto* layout : {"aaabbb", "aaaabbb", "aaaaabbbbc"}) {
    found(layout, {});
    auto before = now;
    create_bucket added{"more", {}, conflict_rule::lww, {}};
    added.settings.n_per_zone = 3;
    begin({added});
    EXPECT_FALSE(now.job) << layout;
    EXPECT_EQ(now.buckets.at(1).zones.n_per_zone, 3U);
    for (partition_id p = 0; p < 16; ++p)
      EXPECT_EQ(now.owners_of(p, copies{3}), before.owners_of(p, copies{3}));
    finish();
  }
}

TEST_F(ZonePlans, AnAdmissionKeepsTheRule) {
  found("a", {1});
  EXPECT_EQ(allowed(plan_admission(now, node_named(1, "b"), {})).after.buckets.at(0).beside(), (quorums{2, 2, 2, {1}}));
  EXPECT_NE(objection_to_admission(now, node_named(1)), "");
}

TEST_F(ZonePlans, AForcedEpochGoesOnWithTheZonesThatAreLeft) {
  found("aaabbb", local);
  force_given given;
  given.reachable = given.voting = {node_id{0}, node_id{1}, node_id{2}};
  given.number = [](const ring& x) { return x.epoch + 100; };
  now = allowed(plan_force(now, {"n3", "n4", "n5"}, given)).after;
  finish();
  EXPECT_EQ(now.buckets.at(0).present(), (quorums{3, 2, 2, local}));
}

TEST_F(ZonePlans, AForcedEpochNamesTheQuorumsThatItLowersForGood) {
  found("aaabbb", {2});
  force_given given;
  given.reachable = given.voting = {node_id{0}, node_id{1}, node_id{2}};
  given.number = [](const ring& x) { return x.epoch + 100; };
  auto warnings = [&] { return joined(allowed(plan_force(now, {"n3", "n4", "n5"}, given)).warnings); };
  EXPECT_FALSE(warnings().contains("bucket set")) << warnings();
  now.buckets.at(0).w = 4;
  EXPECT_TRUE(warnings().contains("`crema ctl bucket set app w=4`")) << warnings();
}

TEST_F(ZonePlans, RisksNameTheZoneAndWhatStops) {
  using lines = std::vector<std::string>;
  for (const auto* layout : {"aaa", "abc", "aabbc"}) {
    found(layout, {}, bucket_mode::strong);
    EXPECT_EQ(zone_risks(now), lines{}) << layout;
  }
  found("aabc", {}, bucket_mode::strong);
  EXPECT_EQ(zone_risks(now), lines{"the loss of zone \"a\" would leave no majority for topology changes (2 of 4 "
                                   "voters), and would stop reads and writes in bucket app"});
  found("aaabb", local);
  EXPECT_EQ(zone_risks(now),
            lines{"the loss of zone \"a\" would leave no majority for topology changes (2 of 5 voters)"});
  found("aaabb", {2});
  EXPECT_EQ(zone_risks(now).at(1), "the loss of zone \"b\" would stop reads and writes in bucket app");
  auto& b = now.buckets.at(0);
  b.sloppy = true;
  b.pw = 3;
  EXPECT_EQ(zone_risks(now).at(1), "the loss of zone \"b\" would stop writes in bucket app");
}

} // namespace crema::protocol
