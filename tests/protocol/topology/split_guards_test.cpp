#include "protocol/topology/split_guards.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "tests/protocol/topology_life.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::split_guards_test {
namespace {

ring cluster_of(uint32_t nodes, uint64_t origin) {
  auto x = first_ring(members(nodes), 1, 8);
  x.origin = origin;
  return x;
}

bool only_first(node_id x) { return x == node_id{0}; }
bool first_two(node_id x) { return x != node_id{2}; }

TEST(SplitGuards, AnIdHasSixteenDigits) { EXPECT_EQ(cluster_id_of(0xab01), "000000000000ab01"); }

TEST(SplitGuards, ANodeYieldsOnlyToAnotherClusterThatCountsOnIt) {
  auto own = cluster_of(1, 1), other = cluster_of(3, 2);
  EXPECT_TRUE(must_yield(own, other, "n0", "n2", only_first));
  EXPECT_FALSE(must_yield(own, cluster_of(3, 1), "n0", "n2", only_first));
  other.members[0].state = member_state::gone;
  EXPECT_FALSE(must_yield(own, other, "n0", "n2", only_first));
  other.members.erase(other.members.begin());
  EXPECT_FALSE(must_yield(own, other, "n0", "n2", only_first));
}

TEST(SplitGuards, OfTwoClustersWithTheSameMembersTheMinorityYields) {
  EXPECT_FALSE(must_yield(cluster_of(3, 1), cluster_of(3, 2), "n0", "n2", first_two));
  EXPECT_TRUE(must_yield(cluster_of(3, 1), cluster_of(3, 2), "n0", "n2", only_first));
}

TEST(SplitGuards, ARunningMemberIsNeitherForcedOutNorAdvisedToBe) {
  auto now = cluster_of(3, 1);
  rejections rejecting{{node_id{1}, "another secret"}};
  EXPECT_NE(objection_to_force(now, {"n1", "n2"}, rejecting).find("n1 is running"), std::string::npos);
  EXPECT_EQ(objection_to_force(now, {"n2"}, rejecting), "");
  auto text = "waits for " + cure_of_minority(now, only_first);
  EXPECT_EQ(with_rejections(text, now, only_first, {}), text);
  EXPECT_EQ(with_rejections(text, now, only_first, rejecting),
            "waits for a majority of the members: n1 is running, but refuses the link (another secret). Correct that, "
            "and restart the node if it goes on refusing");
}

} // namespace
} // namespace crema::protocol::split_guards_test
