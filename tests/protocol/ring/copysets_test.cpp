#include "protocol/ring/copysets.hpp"

#include "tests/protocol/topology_life.hpp"

namespace crema::protocol::copysets_test {
namespace {

ring_table divided(const std::vector<member>& all, uint32_t partitions = 256) {
  return claim_copysets(claim({}, all, partitions, 3), all, 3);
}

TEST(Copysets, KeepTheBalanceWithFewPeers) {
  for (uint32_t partitions : {32U, 256U})
    for (uint32_t count = 3; count <= 16; ++count) {
      SCOPED_TRACE(count);
      auto all = members(count);
      auto table = divided(all, partitions);
      expect_valid(table, all, partitions, 3);
      expect_balanced(table, all, 1);
      expect_balanced(table, all, 3);
      EXPECT_LE(sharing_pairs(table), count % 3 == 0 ? count : count + 7);
    }
}

TEST(Copysets, YieldToZonesAndWeights) {
  for (uint32_t zones = 2; zones <= 4; ++zones) {
    auto all = in_zones(members(12), zones);
    EXPECT_EQ(sharing_pairs(divided(all)), 12U);
    for (; all.size() >= 6; all.pop_back())
      expect_spread(divided(all), all, 3, &member::zone);
  }
  auto all = members(9);
  all[4].weight = 2;
  expect_balanced(divided(all), all, 3);
}

TEST(Copysets, KeepTheFirstOwners) {
  auto all = members(8);
  EXPECT_EQ(first_owners(divided(all), 1), first_owners(claim({}, all, 256, 3), 1));
}

topology_life cluster_of(uint32_t count, uint64_t partition_bytes) {
  topology_life life{first_ring(members(count), 3), 3};
  life.given.wants_copysets = true;
  life.given.bytes = equal_sizes(64, partition_bytes);
  return life;
}

TEST(Copysets, FormWhenJoinsCopyNoMoreData) {
  auto life = cluster_of(3, 1000); // A topology_life checks that each plan moves the least.
  for (uint32_t count = 3; count < 12; count += 3) {
    life.change({join_node{node_named(count)}, join_node{node_named(count + 1)}, join_node{node_named(count + 2)}});
    EXPECT_EQ(sharing_pairs(life.now.owners), count + 3);
  }
  EXPECT_EQ(sharing_pairs(cluster_of(5, 1000).plan({join_node{node_named(5)}}).after.next), 15U);
  auto empty = cluster_of(5, 0);
  EXPECT_EQ(sharing_pairs(allowed(plan_topology(empty.now, {join_node{node_named(5)}}, empty.given)).after.next), 6U);
}

TEST(Copysets, FormInOneRebalanceIfTheyAreWanted) {
  auto life = cluster_of(12, 1000);
  for (auto& [vnode, bytes] : life.given.bytes)
    bytes = 1'000'000 + bytes * vnode.partition;
  EXPECT_TRUE(lacks_copysets(life.now));
  EXPECT_NE(why_refused(plan_topology(life.now, {rebalance{}}, {})), "");
  auto after = allowed(
      settle_change(allowed(complete_change(allowed(plan_topology(life.now, {rebalance{}}, life.given)).after))));
  EXPECT_EQ(sharing_pairs(after.owners), 12U);
  EXPECT_FALSE(lacks_copysets(after));
  EXPECT_NE(why_refused(plan_topology(after, {rebalance{}}, life.given)), "");
}

} // namespace
} // namespace crema::protocol::copysets_test
