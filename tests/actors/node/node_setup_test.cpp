// The ring that a fresh cluster begins with, and what is made of it at the next start.
#include "actors/node/node_setup.hpp"

#include "storage/memory_store.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

namespace crema::test::node_setup_test {
namespace {

config::cluster_config grouped(const std::vector<std::pair<std::string, std::string>>& nodes, uint32_t n) {
  config::cluster_config config;
  config.cluster = "test";
  config.partitions = 64;
  for (const auto& [name, group] : nodes) {
    config::node_config node;
    node.name = name;
    node.host = "10.0.0." + name.substr(1);
    node.group = group;
    config.nodes.push_back(node);
  }
  config::bucket_config bucket;
  bucket.name = "default";
  bucket.n = n;
  config.buckets.push_back(bucket);
  return config;
}

/// The sets of owners there are, by name, and how many partitions each has.
std::map<std::set<std::string>, size_t> owner_sets(const protocol::ring& ring) {
  std::map<std::set<std::string>, size_t> result;
  for (const auto& row : ring.owners) {
    std::set<std::string> names;
    for (auto id : row)
      names.insert(ring.find(id)->name);
    ++result[names];
  }
  return result;
}

} // namespace

TEST(NodeSetup, DealsPartitionsToTheGroupsOfTheConfigurationWhateverTheirOrder) {
  auto config = grouped({{"n4", "b"}, {"n1", "a"}, {"n5", "b"}, {"n2", "a"}, {"n3", "a"}}, 2);
  auto ring = claim_ring(config);
  // By weight: two groups of three and two nodes.
  EXPECT_EQ(owner_sets(ring).size(), 2U);
  EXPECT_NEAR(static_cast<double>(owner_sets(ring)[{"n1", "n2", "n3"}]), 64 * 3 / 5.0, 1);
  EXPECT_NEAR(static_cast<double>(owner_sets(ring)[{"n4", "n5"}]), 64 * 2 / 5.0, 1);
  ASSERT_EQ(ring.groups.size(), 2U);
  EXPECT_EQ(ring.groups[0].name, "a");
  std::reverse(config.nodes.begin(), config.nodes.end());
  EXPECT_EQ(claim_ring(config), ring);
}

TEST(NodeSetup, KeepsTheGroupsOnDisk) {
  auto config = grouped({{"n1", "a"}, {"n2", "a"}, {"n3", "b"}, {"n4", "b"}}, 2);
  auto store = storage::open_memory(storage::make_memory_disk());
  auto first = load_or_claim_ring(*store, config);
  auto again = load_or_claim_ring(*store, config);
  ASSERT_TRUE(first.ring && again.ring) << again.error;
  EXPECT_EQ(*again.ring, *first.ring);
  EXPECT_EQ(again.ring->groups.size(), 2U);
}

TEST(NodeSetup, RefusesABucketWithMoreCopiesThanTheSmallestGroupHasNodes) {
  auto config = grouped({{"n1", "a"}, {"n2", "a"}, {"n3", "a"}, {"n4", "b"}, {"n5", "b"}}, 2);
  auto store = storage::open_memory(storage::make_memory_disk());
  ASSERT_TRUE(load_or_claim_ring(*store, config).ring);
  config.buckets[0].n = 3;
  auto refused = load_or_claim_ring(*store, config);
  EXPECT_TRUE(refused.misconfigured);
  EXPECT_NE(refused.error.find("allowed: n up to 2"), std::string::npos) << refused.error;
}

TEST(NodeSetup, KnowsItsClusterAgainAfterItsFileHasChanged) {
  auto config = grouped({{"n1", ""}, {"n2", ""}, {"n3", ""}}, 2);
  auto store = storage::open_memory(storage::make_memory_disk());
  auto first = load_or_claim_ring(*store, config);
  ASSERT_TRUE(first.ring) << first.error;
  auto founded = make_env(config, "n1", first.ring);
  EXPECT_EQ(make_env(config, "n1", first.ring, first.origin)->fingerprint, founded->fingerprint)
      << "releases before take it from the file";
  for (auto& n : config.nodes)
    n.host = "elsewhere-" + n.name;
  config.nodes.push_back(config.nodes.back());
  config.nodes.back().name = "n4";
  auto again = load_or_claim_ring(*store, config);
  EXPECT_EQ(again.ring->members.size(), 3U);
  EXPECT_EQ(again.ring->members.front().host, "elsewhere-n1");
  EXPECT_EQ(make_env(config, "n1", again.ring, again.origin)->fingerprint, founded->fingerprint);
}

TEST(NodeSetup, ANodeThatLostItsDiskIsToldWhatTheClusterBeganWith) {
  auto config = grouped({{"n1", ""}, {"n2", ""}}, 2);
  auto store = storage::open_memory(storage::make_memory_disk());
  auto first = load_or_claim_ring(*store, config);
  auto told = *first.ring;
  told.origin = first.origin;
  auto empty = storage::open_memory(storage::make_memory_disk());
  ASSERT_EQ(adopt_ring(*empty, told), "");
  config.nodes.front().weight = 7;
  auto taken = load_or_claim_ring(*empty, config);
  ASSERT_TRUE(taken.ring) << taken.error;
  EXPECT_EQ(*taken.ring, *first.ring);
  EXPECT_EQ(taken.origin, first.origin);
}

TEST(NodeSetup, CopiesThatBecomeAClusterKnowEachOtherAndNotTheOriginal) {
  auto config = grouped({{"n1", ""}, {"n2", ""}}, 2);
  for (uint64_t epoch : {1, 5}) {
    std::set<uint64_t> origins;
    uint64_t original = 0;
    for (int copy = 0; copy < 3; ++copy) {
      auto store = storage::open_memory(storage::make_memory_disk());
      auto first = load_or_claim_ring(*store, config);
      auto ring = *first.ring;
      ring.epoch = epoch;
      ring.origin = original = first.origin;
      ASSERT_EQ(adopt_ring(*store, ring), "");
      auto named = config;
      named.cluster = "copy";
      named.nodes.front().host = "here";
      for (int times = 0; times <= copy; ++times) // It may be repeated.
        ASSERT_EQ(make_own_cluster(*store, named, "test"), "");
      auto after = load_or_claim_ring(*store, named);
      ASSERT_TRUE(after.ring) << after.error;
      EXPECT_EQ(after.ring->epoch, epoch);
      EXPECT_EQ(after.ring->members.front().host, "here");
      origins.insert(make_env(named, "n1", after.ring, after.origin)->origin);
    }
    EXPECT_EQ(origins.size(), 1U);
    EXPECT_EQ(origins.count(original), 0U);
  }
}

// docs/internals/membership.md, "Removed nodes".
TEST(NodeSetup, WhoWasRemovedStartsAgainUntilItWasToldThatEnoughOthersKnow) {
  auto store = storage::open_memory(storage::make_memory_disk());
  auto ring = claim_ring(grouped({{"n1", ""}, {"n2", ""}}, 1));
  EXPECT_FALSE(has_left(*store, ring, "n1", 11)) << "a member, whatever its directory";
  EXPECT_TRUE(has_left(*store, ring, "n3", 33)) << "was to join, and never had a vote";
  ring.removed = {{node_id{7}, "n3", 32}, {node_id{8}, "n3", 33}};
  EXPECT_TRUE(has_left(*store, ring, "n3", 32)) << "long ago: another one has been in its place";
  EXPECT_TRUE(has_left(*store, ring, "n3", 34)) << "never was a member";
  EXPECT_FALSE(has_left(*store, ring, "n3", 33));
  EXPECT_EQ(make_env(grouped({{"n3", ""}}, 1), "n3", std::make_shared<protocol::ring>(ring))->self, node_id{8});
  ASSERT_TRUE(note_left(*store).ok());
  EXPECT_TRUE(has_left(*store, ring, "n3", 33));
  ASSERT_EQ(adopt_ring(*store, ring), "");
  ring.removed.push_back({node_id{9}, "n1", 11});
  EXPECT_TRUE(has_left(*store, ring, "n1", 11)) << "another one has its name";
  EXPECT_FALSE(has_left(*store, ring, "n1", 12));
}

TEST(NodeSetup, ANodeRemembersARemovalThatItsRingLacksUntilItIsDetached) {
  auto config = grouped({{"n1", ""}, {"n2", ""}}, 2);
  auto store = storage::open_memory(storage::make_memory_disk());
  auto ring = load_or_claim_ring(*store, config).ring;
  ASSERT_TRUE(note_left(*store).ok());
  EXPECT_TRUE(has_left(*store, *ring, "n1", 11));
  config.cluster = "rescue";
  ASSERT_EQ(make_own_cluster(*store, config, "test"), "");
  EXPECT_FALSE(has_left(*store, *ring, "n1", 11));
  auto batch = store->make_batch();
  batch->put_meta("left", "1");
  ASSERT_TRUE(store->write(*batch).ok());
  EXPECT_FALSE(has_left(*store, *ring, "n1", 11)) << "an older release has detached it, and kept its mark";
}

} // namespace crema::test::node_setup_test
