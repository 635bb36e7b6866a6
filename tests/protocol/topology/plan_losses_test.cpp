#include "protocol/topology/topology_force.hpp"
#include "tests/protocol/topology_life.hpp"

namespace crema::protocol::plan_losses_test {
namespace {

constexpr node_id a{0}, b{1}, c{2}, d{3}, e{4};
constexpr vnode_id only{0, 0};

/// Five members. The first three own the one partition of a strict bucket with W = 2.
struct PlanLosses : testing::Test {
  PlanLosses() {
    now.epoch = 7;
    now.owners = {{a, b, c}};
    settings().name = "app";
    settings().sloppy = false;
  }
  bucket& settings() { return now.buckets.empty() ? now.buckets.emplace_back() : now.buckets[0]; }
  void make_strong(std::set<node_id> in_sync) {
    settings().mode = bucket_mode::strong;
    now.roles[only] = {2, 2, *in_sync.begin(), std::move(in_sync)};
  }
  bool risks(const std::set<node_id>& gone, bool is_forced = false) const {
    auto found = losses_without(now, gone, doubts, is_forced);
    EXPECT_EQ(found.partitions, found.buckets.size());
    EXPECT_EQ(found.warnings.empty(), found.buckets.empty());
    return !found.buckets.empty();
  }

  ring now = first_ring(members(5), 3, 1);
  member_doubts doubts;
};

TEST_F(PlanLosses, OnlyAConfirmedCopyMakesARemovalSafe) {
  EXPECT_FALSE(risks({a}));
  EXPECT_TRUE(risks({a, b}));
  doubts.incomplete[b] = {only};
  EXPECT_TRUE(risks({a}));
  EXPECT_FALSE(risks({d})) << "it had nothing";
  doubts = {{b}, {}, {}, {}};
  EXPECT_TRUE(risks({a}));
}

TEST_F(PlanLosses, FallbacksMayHaveTheOnlyCopies) {
  EXPECT_FALSE(risks({d, e}));
  settings().sloppy = true;
  EXPECT_FALSE(risks({d}));
  EXPECT_TRUE(risks({d, e}));
}

TEST_F(PlanLosses, AVacatedMemberMayHaveWritesThatItsVacatingDidNotWaitFor) {
  now.members[3].state = member_state::vacated;
  EXPECT_FALSE(risks({d}));
  settings().set({3, 1, 2});
  EXPECT_TRUE(risks({d})) << "the other holder of a write may have lost its disk before the vacating";
  EXPECT_FALSE(risks({e}));
  settings().set({3, 1, 1});
  EXPECT_TRUE(risks({d}));
  doubts.emptied = {d};
  EXPECT_FALSE(risks({d}));
}

TEST_F(PlanLosses, AnEarlierForcedEpochHasTakenCopiesAlready) {
  now.owners = {{a, b}};
  EXPECT_TRUE(risks({a}));
}

TEST_F(PlanLosses, AStrongPartitionNeedsOneConfirmedReplicaInSync) {
  make_strong({a, b});
  EXPECT_FALSE(risks({a, c}));
  doubts.silent = {b};
  EXPECT_TRUE(risks({a}));
  EXPECT_FALSE(risks({c}));
  doubts.silent = {a, b};
  EXPECT_FALSE(risks({c})) << "they are only down";
  doubts.silent = {};
  doubts.damaged = {a, b};
  EXPECT_TRUE(risks({c})) << "it may have the keys that both have lost";
  EXPECT_FALSE(risks({d}));
  doubts.damaged = {b};
  now.roles[only].deposed = {a};
  EXPECT_TRUE(risks({c})) << "its log may be the longest";
}

TEST_F(PlanLosses, AForcedPlanTrustsItsRingOnlyIfNoMajorityCanHaveReplacedIt) {
  make_strong({a, b, c});
  EXPECT_TRUE(risks({c, d, e}, true));
  now.members.pop_back();
  EXPECT_FALSE(risks({c, d}, true));
  doubts.ahead = {b};
  EXPECT_TRUE(risks({c, d}, true));
}

TEST_F(PlanLosses, AForcedPlanCountsTheOwnersOfEachBucket) {
  now.members.resize(2);
  now.owners = {{a, b}};
  settings().set({1, 1, 1});
  force_given given{{}, {b}, {b}, [](const ring& x) { return x.epoch + 1000; }};
  auto plan = allowed(plan_force(now, {"n0"}, given));
  EXPECT_EQ(plan.lost, 1U);
  EXPECT_EQ(plan.buckets_at_risk, std::set<std::string>{"app"});
}

TEST_F(PlanLosses, AMemberIsDoubtedInAllThatItHasNotConfirmed) {
  topology_state state;
  for (const auto& m : now.members)
    state.directories[m.id] = m.directory + (m.id == d ? 1 : 0);
  const size_report whole{{}, {}, {only}, now.epoch}, refilling{{}, {}, {}, now.epoch + 1}, older;
  doubts = doubts_about(now, state, {{a, &whole}, {b, &refilling}, {c, &older}, {d, &whole}});
  EXPECT_EQ(doubts.silent, (std::set{d, e}));
  EXPECT_EQ(doubts.ahead, (std::set{b, c}));
  EXPECT_EQ(doubts.incomplete, (decltype(doubts.incomplete){{a, {}}, {b, {only}}, {c, {only}}}));
}

} // namespace
} // namespace crema::protocol::plan_losses_test
