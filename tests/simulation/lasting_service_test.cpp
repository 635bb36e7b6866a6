#include "apps/simulation/checkers/lasting_service.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::lasting::service_test {

using protocol::bucket_mode;
using standing = node_facts::standing;

/// One partition, which the first three nodes own. Each letter is the zone of a node.
situation with_zones(std::string_view zones, bucket_mode mode = bucket_mode::eventual) {
  situation s;
  for (auto zone : zones)
    s.nodes.push_back({standing::member, {zone}});
  s.partitions.push_back(
      {"p", mode == bucket_mode::strong, false, {{{0, 1, 2}, mode == bucket_mode::strong ? 1U : 2U, 2}}});
  return s;
}

std::string verdict(const situation& s, const partition_outcome& seen, bool job_has_ended = true) {
  return broken_promise(s, promises_in(s), {seen}, job_has_ended);
}

size_t copies_due(const situation& s) { return promises_in(s).partitions.front().copies; }

TEST(LastingService, RejectsAnOutageThatTheRunningNodesCouldEnd) {
  auto s = with_zones("aaaaa");
  s.nodes[0].is_able = false;
  EXPECT_EQ(verdict(s, {"", "", 3}), "");
  EXPECT_EQ(verdict(s, {"no quorum", "", 3}), "p is not read: no quorum");
  EXPECT_EQ(verdict(s, {"", "no quorum", 3}), "p is not written: no quorum");
  EXPECT_EQ(verdict(s, {"", "", 2}), "p has 2 live copies, and could have 3");
}

TEST(LastingService, AcceptsAnOutageWhileAWriteMayBeOnlyOnAbsentDisks) {
  auto s = with_zones("aaaaa");
  s.nodes[0].is_able = s.nodes[1].is_able = false;
  EXPECT_EQ(verdict(s, {"no quorum", "no quorum", 1}), "");
  s.nodes[1].is_able = true;
  s.partitions[0].harmed = {1};
  EXPECT_EQ(verdict(s, {"no quorum", "no quorum", 1}), "");
}

TEST(LastingService, HarmedDisksAreRefilledFromOneSoundCopy) {
  for (auto mode : {bucket_mode::eventual, bucket_mode::strong}) {
    auto s = with_zones("abc", mode);
    s.partitions[0].harmed = {0, 1};
    EXPECT_NE(verdict(s, {"no quorum", "", 3}), "");
    EXPECT_EQ(copies_due(s), 3U);
  }
}

TEST(LastingService, AStrongPartitionNeedsAMajorityAndOneOwnerThatMissedNothing) {
  auto s = with_zones("aaaaa", bucket_mode::strong);
  s.nodes[0].is_able = s.nodes[1].is_able = false;
  EXPECT_NE(verdict(s, {"", "too few in sync", 3}), "");
  s.partitions[0].behind = {2};
  EXPECT_EQ(verdict(s, {"no primary", "no primary", 1}), "");
  s.partitions[0].behind.clear();
  s.nodes[4].has_new_disk = true;
  EXPECT_EQ(verdict(s, {"no primary", "no primary", 1}), "");
}

TEST(LastingService, WritesNeedEnoughNodesWithRoom) {
  auto s = with_zones("aaaa");
  s.nodes[0].is_able = s.nodes[1].has_room = false;
  EXPECT_NE(verdict(s, {"", "OOM", 2}), "");
  s.nodes[3].has_room = false;
  EXPECT_EQ(verdict(s, {"", "OOM", 1}), "");
  EXPECT_NE(verdict(s, {"no quorum", "OOM", 1}), "");
}

TEST(LastingService, CopiesLeaveTheirZoneUnlessTheBucketCountsPerZone) {
  auto s = with_zones("abcab");
  s.nodes[2].is_able = false;
  EXPECT_EQ(copies_due(s), 3U);
  s.partitions[0].is_per_zone = true;
  EXPECT_EQ(copies_due(s), 2U);
}

TEST(LastingService, AMemberThatWasReplacedIsNoPartOfAnOutage) {
  auto s = with_zones("abcaa");
  s.nodes[0].is_able = s.nodes[3].is_able = false;
  EXPECT_EQ(copies_due(s), 2U);
  s.nodes[3].is_replaced = true;
  EXPECT_EQ(copies_due(s), 3U);
}

TEST(LastingService, AJobEndsIfTheNodesThatItNeedsRun) {
  auto s = with_zones("aaaaa");
  s.job = situation::job_kind::of_operator;
  s.partitions[0].sets.push_back({{3, 1, 2}, 2, 2});
  s.nodes[0].is_able = false;
  EXPECT_EQ(verdict(s, {"", "", 2}, false), "");
  s.nodes[0].is = standing::removed;
  s.partitions[0].harmed = {1};
  EXPECT_EQ(verdict(s, {"", "", 2}, false), "the job does not end, although the nodes that it needs run");
  EXPECT_EQ(verdict(s, {"", "", 2}, true), "");
}

} // namespace crema::simulation::lasting::service_test
