#include "protocol/topology/joint_founding.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::joint_founding_test {
namespace {

using kind = newcomer::kind;

/// The nodes a, b and c with the incarnations 1, 2 and 3, which have found each other.
std::vector<sighting> all_new() {
  std::vector<sighting> round;
  for (const char* name : {"a", "b", "c"})
    round.push_back({name, newcomer{name, round.size() + 1, kind::empty, "a, b, c"}, {}});
  return round;
}

/// What the node says when it has seen the same round twice.
std::string verdict(uint64_t incarnation, const std::vector<sighting>& round, size_t nodes_min = 0) {
  joint_founding founding{nodes_min};
  EXPECT_TRUE(founding.on_round(incarnation, round)) << "one round is never enough";
  return founding.on_round(incarnation, round).value_or("founds");
}

TEST(JointFounding, OnlyTheLeastNameFounds) {
  EXPECT_EQ(verdict(1, all_new()), "founds");
  for (uint64_t other : {2, 3})
    EXPECT_EQ(verdict(other, all_new()), "all nodes are new, and a is about to found the cluster");
}

TEST(JointFounding, ANodeWithFilesOfRedisComesFirst) {
  auto round = all_new();
  round[1].node->has_files = round[2].node->has_files = true;
  EXPECT_EQ(verdict(2, round), "founds");
  for (uint64_t other : {1, 3})
    EXPECT_EQ(verdict(other, round), "all nodes are new, and b is about to found the cluster");
}

TEST(JointFounding, NobodyFoundsIfTheDataOfANodeWouldBeLeftOut) {
  auto round = all_new();
  round[1].node->has_files = round[2].node->has_files = true;
  round[2].node->data = "other";
  for (uint64_t node : {1, 2, 3})
    EXPECT_NE(verdict(node, round).find("on b, c hold different data"), std::string::npos);
  round[1].node->has_files = false;
  EXPECT_EQ(verdict(3, round), "founds");
  round[2].node->state = kind::candidate;
  EXPECT_NE(verdict(1, round).find("c has files of Redis"), std::string::npos);
}

TEST(JointFounding, ASilentPlacePreventsItUnlessAnotherOfItsAddressesAnswers) {
  auto round = all_new();
  round.insert(round.begin(), {"c", std::nullopt, "no answer from c"});
  EXPECT_EQ(verdict(1, round), "founds");
  round.pop_back();
  EXPECT_EQ(verdict(1, round), "no answer from c");
}

TEST(JointFounding, ANodeCountsOnceWhateverItsAddresses) {
  auto round = all_new();
  round.push_back({"c again", round.back().node, {}});
  EXPECT_EQ(verdict(1, round, 3), "founds");
  EXPECT_EQ(verdict(1, round, 4), "found 3 of 4 nodes");
  round.back().node->incarnation = 4;
  EXPECT_EQ(verdict(1, round, 4).find("two nodes are called c"), 0U);
}

TEST(JointFounding, AFormerMemberPreventsIt) {
  for (size_t i = 0; i < 3; ++i) {
    auto round = all_new();
    round[i].node->state = kind::returning;
    for (uint64_t node : {1, 2, 3})
      EXPECT_EQ(verdict(node, round).find(round[i].place + " belongs to a cluster"), 0U);
  }
}

TEST(JointFounding, ACandidateOfALostClusterLeavesItToAnEmptyNode) {
  auto round = all_new();
  round[0].node->state = kind::candidate;
  EXPECT_NE(verdict(1, round), "founds");
  EXPECT_EQ(verdict(2, round), "founds");
  round[1].node->state = round[2].node->state = kind::candidate;
  EXPECT_EQ(verdict(1, round).find("all nodes were joining"), 0U);
}

TEST(JointFounding, NodesWithDifferentListsFoundNothing) {
  auto round = all_new();
  round[2].node->view = "b, c, d";
  EXPECT_EQ(verdict(1, round).find("c has not found the same nodes"), 0U);
  EXPECT_NE(verdict(4, all_new()).find("not among them"), std::string::npos);
}

TEST(JointFounding, ARestartBetweenTwoRoundsNeedsAnotherRound) {
  joint_founding founding{3};
  auto round = all_new();
  EXPECT_TRUE(founding.on_round(1, round));
  EXPECT_EQ(founding.view(), "a, b, c");
  round[1].node->incarnation = 9;
  EXPECT_TRUE(founding.on_round(1, round));
  EXPECT_FALSE(founding.on_round(1, round));
}

} // namespace
} // namespace crema::protocol::joint_founding_test
