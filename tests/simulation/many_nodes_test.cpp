// Failovers in a cluster of more nodes than copies. The first node is the proposer of roles unless it is unable.
#include "apps/simulation/measured_cluster.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::many_nodes_test {
namespace {

using namespace std::chrono_literals;
constexpr size_t size = 9, victim = 4;

world::options strong_nodes(size_t count = size, uint32_t partitions = 64) {
  auto o = measured_cluster::options_for(count, "strong", 1);
  o.cluster.partitions = partitions;
  return o;
}

void cut_both_ways(world& w, size_t a, size_t b) {
  w.cut(a, b);
  w.cut(b, a);
}

TEST(ManyNodes, FailOverInThreeEpochsAndAsQuicklyAsThree) {
  for (auto crashes : {true, false})
    for (size_t lost : {0, 1}) {
      SCOPED_TRACE(testing::Message() << "crashes: " << crashes << ", node " << lost);
      auto cost_with = [&](size_t count) {
        measured_cluster w{strong_nodes(count), 100ms};
        auto cost = w.failover([&] { crashes ? w.crash_process(lost) : w.pause(lost, 1h); });
        EXPECT_TRUE(w.violations().empty());
        EXPECT_LE(cost.epochs, 3U);
        for (const auto& [node, led] : w.primaries())
          EXPECT_LE(led, 64 / (count - 1) + 2);
        return cost.took / 1ms;
      };
      EXPECT_LT(cost_with(size), cost_with(3) + 600);
    }
}

TEST(ManyNodes, SpreadThePartitionsOfANodeThatStops) {
  constexpr auto drain_of_process = 300ms;
  measured_cluster w{strong_nodes(3), 10ms};
  auto hand_over = w.rings().size();
  // While the node drains, each new primary readmits it as a backup. The last epoch drops it.
  EXPECT_LE(w.failover([&] { w.stop(0, drain_of_process); }).epochs, 4U);
  for (const auto& [vnode, roles] : w.rings().at(hand_over).ring->roles)
    EXPECT_NE(w.index_of(roles.primary), 0U);
  EXPECT_EQ(w.primaries().size(), 2U);
  for (const auto& [node, led] : w.primaries())
    EXPECT_LE(led, 34U);
}

TEST(ManyNodes, GoOnWithoutAProposerWhoseDiskHangs) {
  measured_cluster w{strong_nodes(), 10ms};
  EXPECT_LE(w.failover([&] { w.hang_disk(0, 1h); }).epochs, 3U);
  EXPECT_TRUE(w.violations().empty());
}

TEST(ManyNodes, PassOverAProposerThatIsHeardButDoesNothing) {
  measured_cluster w{strong_nodes(), 10ms};
  w.hold_ring(0, 1h);
  w.crash_process(victim);
  ASSERT_TRUE(w.run_until(w.now() + 4s));
  EXPECT_EQ(w.primaries().count(node_id{victim}), 0U);
}

TEST(ManyNodes, GoOnWithoutAProposerThatReachesOnlyAMinority) {
  measured_cluster w{strong_nodes(), 10ms};
  w.failover([&] {
    for (size_t n = 2; n < size; ++n)
      cut_both_ways(w, 0, n);
  });
  EXPECT_TRUE(w.violations().empty());
  EXPECT_EQ(w.primaries().count(node_id{0}), 0U);
}

TEST(ManyNodes, ANodeThatReachesOnlyTheProposerRemovesNobody) {
  measured_cluster w{strong_nodes(), 10ms};
  w.failover([&] {
    for (size_t n = 2; n < size; ++n)
      cut_both_ways(w, 1, n);
  });
  EXPECT_TRUE(w.violations().empty());
  for (const auto& [vnode, roles] : w.newest_ring().roles)
    EXPECT_EQ(roles.in_sync.size() - roles.in_sync.count(node_id{1}),
              w.newest_ring().owns(node_id{1}, vnode.partition, protocol::copies{3}) ? 2U : 3U);
}

TEST(ManyNodes, FailOverBesideNodesOfAnOlderVersion) {
  auto o = strong_nodes();
  o.adjust = [](size_t node, node_env& env) {
    if (node % 3 == 0)
      env.speaks.newest = first_with_one_proposer - 1;
  };
  measured_cluster w{o, 10ms};
  EXPECT_EQ(w.idle().epochs, 0U);
  w.failover([&] { w.crash_process(victim); });
  EXPECT_TRUE(w.violations().empty());
}

TEST(ManyNodes, ExchangeLeasesOnlyWithinPartitions) {
  auto idle_messages = [](uint32_t partitions) {
    return measured_cluster{strong_nodes(14, partitions), 1ms}.idle().messages;
  };
  EXPECT_LT(idle_messages(8) * 3, idle_messages(256) * 2);
}

TEST(ManyNodes, AJoinDeposesNobody) {
  measured_cluster w{strong_nodes(size, 16), 100ms};
  w.join();
  EXPECT_TRUE(w.violations().empty());
  for (const auto& known : w.rings())
    for (const auto& [vnode, roles] : known.ring->roles)
      EXPECT_TRUE(roles.deposed.empty() && roles.in_sync.size() >= 3) << known.ring->epoch;
}

} // namespace
} // namespace crema::simulation::many_nodes_test
