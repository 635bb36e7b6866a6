#include "protocol/sync/planner/sync_planner.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::sync_sources_test {
namespace {

constexpr node_id self{0}, far_one{1}, far_two{2}, neighbour{3};
constexpr vnode_id where{0, 0};
constexpr std::chrono::seconds start{1000};

class SyncSources : public testing::Test {
protected:
  static ring_ptr sites(const std::string& far_zone) {
    auto x = std::make_shared<ring>();
    x->epoch = 1;
    x->members = {{self, "n0", "h0", "a"},
                  {far_one, "n1", "h1", far_zone},
                  {far_two, "n2", "h2", far_zone},
                  {neighbour, "n3", "h3", "a"}};
    x->owners = {{self, far_one, far_two, neighbour}};
    x->buckets.emplace_back().set({4, 2, 2, {2, true, true}});
    return x;
  }
  void own(vnode_state state) { planner.set_own({where, vnode_role::owner, state, {}}, {}); }
  void report(std::initializer_list<node_id> peers, bool with_news = true) {
    dot_clock known;
    if (with_news)
      known.add(dot{7, 1});
    for (auto peer : peers) {
      planner.linked(peer);
      planner.set_peer(peer, {where, vnode_role::owner, vnode_state::complete, known});
      planner.set_peer_time(peer, 1, 1, planner.ask());
    }
  }
  node_id refill_source() { return planner.plan(start).refills.at(0).from; }

  sync_planner planner{self, sites("b")};
};

TEST_F(SyncSources, ARefillLeavesTheZoneOnlyAfterAFailure) {
  own(vnode_state::unsure);
  report({far_one, far_two, neighbour});
  EXPECT_EQ(refill_source(), neighbour);
  planner.failed(where);
  EXPECT_NE(refill_source(), neighbour);
}

TEST_F(SyncSources, AVacatedMemberIsTheSourceOfLastResort) {
  auto now = std::make_shared<ring>(*sites("b"));
  now->members.back().state = member_state::vacated;
  planner.on_ring(now);
  own(vnode_state::unsure);
  report({neighbour});
  EXPECT_EQ(refill_source(), neighbour);
  report({far_one});
  EXPECT_EQ(refill_source(), far_one);
  planner.failed(where);
  EXPECT_EQ(refill_source(), far_one);
}

TEST_F(SyncSources, ABootstrapNeedsNoVacatedWitness) {
  auto now = *sites("a");
  now.buckets[0].set({3, 2, 2});
  planner.on_ring(std::make_shared<ring>(now));
  own(vnode_state::unsure);
  planner.linked(far_one);
  planner.set_peer(far_one, {where, vnode_role::owner, vnode_state::unsure, {}});
  const std::map<node_id, uint64_t> first{{self, 5}, {far_one, 6}};
  planner.set_directories({5, first});
  planner.set_peer_directories(far_one, {6, first});
  EXPECT_TRUE(planner.plan(start).bootstraps.empty());
  now.members.back().state = member_state::vacated;
  planner.on_ring(std::make_shared<ring>(now));
  EXPECT_EQ(planner.plan(start).bootstraps.size(), 1U);
}

TEST_F(SyncSources, WithoutZonesRoundTripsDecide) {
  planner.on_ring(sites("a"));
  own(vnode_state::unsure);
  report({far_one, far_two, neighbour});
  for (auto peer : {far_one, far_two})
    planner.set_round_trip(peer, std::chrono::milliseconds{80});
  EXPECT_EQ(refill_source(), neighbour);
}

TEST_F(SyncSources, ANodeThatStartsWaitsBrieflyForItsNeighbour) {
  own(vnode_state::unsure);
  report({far_one});
  EXPECT_TRUE(planner.plan(start).refills.empty());
  EXPECT_EQ(planner.plan(start + std::chrono::seconds{5}).refills.size(), 1U);
}

TEST_F(SyncSources, ATrimmedLogDoesNotCountAgainstTheNeighbour) {
  own(vnode_state::complete);
  report({far_one, far_two, neighbour});
  for (auto peer : {neighbour, far_one, far_two}) {
    planner.found_behind(where, peer);
    planner.failed(where);
  }
  EXPECT_EQ(refill_source(), neighbour);
}

TEST_F(SyncSources, ALogThatCannotBeFetchedTakesTurnsWithARefill) {
  own(vnode_state::complete);
  report({far_one, neighbour});
  planner.found_behind(where, far_one);
  std::vector<node_id> tried;
  for (int i = 0; i < 4; ++i) {
    planner.failed(where);
    auto plan = planner.plan(start);
    tried.push_back(plan.refills.empty() ? plan.catch_ups.at(0).from : plan.refills.at(0).from);
  }
  EXPECT_EQ(tried, (std::vector{neighbour, neighbour, far_one, neighbour}));
}

TEST_F(SyncSources, ASourceWhoseWritesAreAllHeldBackDelaysNoRefill) {
  auto now = std::make_shared<ring>(*sites("b"));
  now->buckets[0].mode = bucket_mode::causal;
  planner.on_ring(now);
  hold_back hold{self, now};
  hold.on_liveness(far_one, true);
  own(vnode_state::complete);
  report({far_one});
  dot_clock trimmed, fetched;
  trimmed.add(dot{8, 1});
  fetched.add(dot{7, 1});
  planner.linked(neighbour);
  planner.set_peer(neighbour, {where, vnode_role::owner, vnode_state::complete, trimmed});
  planner.found_behind(where, neighbour);
  EXPECT_EQ(planner.plan(start, &hold).catch_ups.at(0).from, far_one);
  hold.add_page(where, fetched, 100);
  auto plan = planner.plan(start, &hold);
  EXPECT_TRUE(plan.catch_ups.empty());
  EXPECT_EQ(plan.refills.at(0).from, neighbour);
}

TEST_F(SyncSources, ABusyNeighbourDoesNotStarveTheCatchUpFromOtherZones) {
  own(vnode_state::complete);
  report({far_one, neighbour});
  for (auto expected : {neighbour, far_one, neighbour}) {
    EXPECT_EQ(planner.plan(start).catch_ups.at(0).from, expected);
    planner.synced(where, expected);
  }
}

TEST_F(SyncSources, ALocalCopyMustStillMeetTheOtherZones) {
  own(vnode_state::catching_up);
  report({neighbour}, false);
  EXPECT_TRUE(planner.plan(start).openings.empty());
  report({far_one, far_two}, false);
  EXPECT_EQ(planner.plan(start).openings.size(), 1U);
}

} // namespace
} // namespace crema::protocol::sync_sources_test
