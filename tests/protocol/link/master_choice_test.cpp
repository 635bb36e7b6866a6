#include "protocol/link/master_choice.hpp"
#include "protocol/link/sentinel_usage.hpp"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace crema::protocol::master_choice_test {
namespace {

constexpr uint32_t size = 5;

/// Five nodes that became ready in the order of their ids.
struct MasterChoice : testing::Test {
  MasterChoice() {
    for (uint32_t i = 0; i < size; ++i)
      nodes.emplace_back(node_id{i});
    for (uint32_t i = 0; i < size; ++i)
      set(i, node_standing::majority);
  }

  void tell(uint32_t from, uint32_t to) {
    if (broken.contains(std::minmax(from, to)))
      nodes[to].lose(node_id{from});
    else if (from != to)
      nodes[to].hear(node_id{from}, nodes[from].note());
  }
  void gossip() {
    for (uint32_t turn = 0; turn < 2 * size * size * size; ++turn)
      tell(turn / size % size, turn % size);
  }
  void set(uint32_t node, node_standing standing) {
    nodes[node].set_standing(standing);
    gossip();
  }
  void isolate(uint32_t node) {
    for (uint32_t other = 0; other < size; ++other)
      if (other != node)
        broken.insert(std::minmax(node, other));
  }
  /// The master that each node names, or '-'.
  std::string masters() const {
    std::string all;
    for (const auto& x : nodes)
      all += x.master() ? std::to_string(to_index(*x.master())) : "-";
    return all;
  }

  std::vector<master_choice> nodes;
  std::set<std::pair<uint32_t, uint32_t>> broken;
};

TEST_F(MasterChoice, MovesToThePreferredNodesInOneStep) {
  std::set<std::string> seen;
  for (uint32_t turn = 0; turn < 4 * size; ++turn) {
    nodes[turn % size].give_way_to({node_id{3}, node_id{4}});
    gossip();
    seen.insert(masters());
  }
  EXPECT_EQ(seen, (std::set<std::string>{"00000", "33333"}));
  set(3, node_standing::absent);
  EXPECT_EQ(masters(), "44444");
}

TEST_F(MasterChoice, ADrainedMasterIsReplacedForGood) {
  EXPECT_EQ(masters(), "00000");
  set(0, node_standing::absent);
  EXPECT_EQ(masters(), "11111");
  set(0, node_standing::majority);
  EXPECT_EQ(masters(), "11111");
}

TEST_F(MasterChoice, ANodeThatIsCutOffNamesNobody) {
  isolate(0);
  set(0, node_standing::cut_off);
  EXPECT_EQ(masters(), "-1111");
}

TEST_F(MasterChoice, AMasterThatDidNotNoticeItsAbsenceDoesNotReturn) {
  isolate(0);
  gossip();
  broken.clear();
  gossip();
  EXPECT_EQ(masters(), "11111");
}

TEST_F(MasterChoice, AMinorityDoesNotDeposeTheMaster) {
  isolate(4);
  set(4, node_standing::minority);
  EXPECT_EQ(masters(), "00004");
  broken.clear();
  gossip();
  set(4, node_standing::majority);
  EXPECT_EQ(masters(), "00000");
}

TEST_F(MasterChoice, ABrokenLinkChangesNothing) {
  broken = {{0, 1}};
  gossip();
  EXPECT_EQ(masters(), "00000");
}

TEST_F(MasterChoice, AnyNodeCanDeposeTheMasterIfAnotherServes) {
  EXPECT_TRUE(nodes[3].depose());
  gossip();
  EXPECT_EQ(masters(), "11111");
  for (uint32_t node : {0, 2, 3, 4})
    set(node, node_standing::absent);
  EXPECT_FALSE(nodes[3].depose());
  EXPECT_EQ(masters(), "11111");
}

TEST_F(MasterChoice, NodesAgreeAndStayAgreedAfterAnyHistory) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    std::mt19937 random{seed};
    auto below = [&random](uint32_t end) { return static_cast<uint32_t>(random() % end); };
    for (int step = 0; step < 60; ++step) {
      auto a = below(size), b = below(size), what = below(10);
      if (what == 0)
        nodes[a] = master_choice{node_id{a}};
      else if (what == 1)
        nodes[a].lose(node_id{b});
      else if (what == 2)
        nodes[a].depose();
      else if (what < 5)
        nodes[a].set_standing(static_cast<node_standing>(below(4)));
      else
        tell(a, b);
    }
    for (uint32_t node = 0; node < size; ++node)
      set(node, node_standing::majority);
    auto agreed = masters();
    ASSERT_NE(agreed[0], '-');
    ASSERT_EQ(agreed, std::string(size, agreed[0]));
    gossip();
    ASSERT_EQ(masters(), agreed);
  }
}

TEST(SentinelUsage, KeepsABoundedNumberOfNames) {
  sentinel_usage own, other;
  for (int i = 0; i < 100; ++i)
    sentinel_usage::add(own.names, std::to_string(i));
  sentinel_usage::add(own.names, "two words");
  other.names = {"other"};
  own.learn(other);
  EXPECT_EQ(own.names.size(), sentinel_usage::entries_max);
  EXPECT_EQ(own.names.back(), "99");
}

} // namespace
} // namespace crema::protocol::master_choice_test
