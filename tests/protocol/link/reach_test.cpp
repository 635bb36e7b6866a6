#include "protocol/link/reach.hpp"

#include "protocol/health/node_condition.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::reach_test {
namespace {

ring four_nodes(bool sloppy) {
  ring x;
  x.epoch = 1;
  for (uint32_t i = 0; i < 4; ++i)
    x.members.push_back({node_id{i}, "n" + std::to_string(i), "h", ""});
  for (uint32_t p = 0; p < 8; ++p)
    x.owners.push_back({node_id{p % 4}, node_id{(p + 1) % 4}, node_id{(p + 2) % 4}});
  bucket b;
  b.sloppy = sloppy;
  x.buckets.push_back(b);
  return x;
}

bool serves_a_key(const ring& x, const std::set<node_id>& up) { return reaches_a_quorum(x, x.buckets.front(), up); }

} // namespace

TEST(Reach, ANodeAloneServesNobody) {
  EXPECT_FALSE(serves_a_key(four_nodes(false), {node_id{0}}));
  EXPECT_FALSE(serves_a_key(four_nodes(true), {node_id{0}}));
}

TEST(Reach, OnePartitionThatIsServedIsEnough) {
  EXPECT_TRUE(serves_a_key(four_nodes(false), {node_id{0}, node_id{1}}));
}

TEST(Reach, ABucketThatReadsOneCopyIsServedByEachOwner) {
  auto ring = four_nodes(false);
  ring.buckets.front().r = 1;
  ring.buckets.front().w = 3;
  EXPECT_TRUE(serves_a_key(ring, {node_id{0}}));
}

TEST(Reach, AQuorumIsAtMostTheOwnersThatAForcedRemovalHasLeft) {
  auto ring = four_nodes(false);
  ring.owners.assign(8, {node_id{0}});
  EXPECT_TRUE(serves_a_key(ring, {node_id{0}}));
  EXPECT_TRUE(serves_bucket(ring, ring.buckets.front(), {node_id{0}}));
}

TEST(Reach, FallbacksDoNotCountForPrAndPw) {
  auto ring = four_nodes(true);
  ring.owners.assign(8, {node_id{0}, node_id{1}, node_id{2}});
  auto& b = ring.buckets.front();
  std::set<node_id> up{node_id{0}, node_id{3}};
  EXPECT_TRUE(serves_bucket(ring, b, up));
  b.pw = 2;
  EXPECT_FALSE(serves_bucket(ring, b, up));
  EXPECT_TRUE(serves_a_key(ring, up)) << "to readers";
  b.pr = 2;
  EXPECT_FALSE(serves_a_key(ring, up));
}

TEST(Reach, AChangeAddsTheWriteQuorumOfTheNextOrTheFormerOwners) {
  auto ring = four_nodes(false);
  ring.epoch = 7;
  ring.since.assign(8, 7);
  ring.owners.assign(8, {node_id{0}, node_id{1}, node_id{2}});
  auto& b = ring.buckets.front();
  std::set<node_id> up{node_id{0}, node_id{1}};
  EXPECT_TRUE(serves_bucket(ring, b, up));
  ring.next.assign(8, {node_id{0}, node_id{2}, node_id{3}});
  EXPECT_FALSE(serves_bucket(ring, b, up));
  ring.next.clear();
  ring.former = ring.owners;
  b.other = quorums{3, 1, 3};
  EXPECT_FALSE(serves_bucket(ring, b, up)) << "the absent owner may still read with R = 1";
  b.other = quorums{3, 2, 3};
  EXPECT_TRUE(serves_bucket(ring, b, up));
}

TEST(Reach, ALocalQuorumNeedsTheOwnersOfTheNodesZone) {
  auto ring = four_nodes(false);
  ring.members[2].zone = ring.members[3].zone = "b";
  ring.owners.assign(8, {node_id{0}, node_id{2}, node_id{1}, node_id{3}});
  auto& b = ring.buckets.front();
  b.set({4, 2, 2, {2, true, true}});
  std::set<node_id> up{node_id{0}, node_id{2}, node_id{3}};
  EXPECT_FALSE(reaches_a_quorum(ring, b, up, node_id{0}));
  EXPECT_FALSE(serves_bucket(ring, b, up, node_id{0}));
  EXPECT_TRUE(serves_bucket(ring, b, {node_id{2}, node_id{3}}, node_id{2}));
}

TEST(Reach, OnePartitionWithoutItsQuorumCountsForTheStatus) {
  node_facts facts;
  facts.up = {node_id{0}, node_id{1}, node_id{2}};
  auto fails = [&facts](const ring& x) { return !zones_without_quorum(x, x.buckets.front(), facts).empty(); };
  auto strict = four_nodes(false), sloppy = four_nodes(true);
  EXPECT_FALSE(fails(strict));
  strict.buckets.front().w = 3;
  EXPECT_TRUE(fails(strict));
  sloppy.buckets.front().r = sloppy.buckets.front().w = 1;
  facts.up = {node_id{0}, node_id{1}};
  EXPECT_FALSE(fails(sloppy));
  facts.up = {node_id{0}};
  EXPECT_TRUE(fails(sloppy)) << "a fallback has none of the keys";
}

TEST(Reach, AZoneWithMoreNodesThanCopiesLacksAQuorumOnlyWithoutAnOwner) {
  auto ring = four_nodes(false);
  ring.members.push_back({node_id{4}, "n4", "h", ""});
  ring.members[2].zone = ring.members[3].zone = ring.members[4].zone = "b";
  ring.owners.assign(8, {node_id{0}, node_id{2}, node_id{1}, node_id{3}});
  ring.buckets.front().set({4, 2, 2, {2, true, true}});
  auto zones_without = [&ring](node_id lost) {
    node_facts facts;
    for (const auto& m : ring.members)
      if (m.id != lost)
        facts.up.insert(m.id);
    return zones_without_quorum(ring, ring.buckets.front(), facts);
  };
  EXPECT_EQ(zones_without(node_id{4}), std::set<std::string>{});
  EXPECT_EQ(zones_without(node_id{3}), std::set<std::string>{"b"});
}

} // namespace crema::protocol::reach_test
