#include "protocol/sizes/budget_pool.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::budget_pool_test {
namespace {

using role = budget_pool::role;

budget_pool pool_of(eviction_policy policy, const std::vector<partition_use>& uses) {
  budget_pool pool{1000, policy, false};
  for (auto use : uses)
    pool.add(use, role::primary);
  pool.rebalance();
  return pool;
}

TEST(BudgetPool, TheOnlyUsedPartitionGetsEverything) {
  for (uint64_t size : {0, 500, 5000})
    EXPECT_EQ(pool_of(eviction_policy::allkeys_lru, {{size, size}, {}, {}}).share_of(0).bytes, 1000U);
}

TEST(BudgetPool, TheLargestPartitionsMakeRoom) {
  auto pool = pool_of(eviction_policy::allkeys_lru, {{900, 900}, {700, 700}, {100, 100}});
  for (size_t i = 0; i < 3; ++i)
    EXPECT_EQ(pool.share_of(i).bytes, 450U);
}

TEST(BudgetPool, WritesAreRefusedOnlyWhenNoPartitionCanEvict) {
  auto pool = pool_of(eviction_policy::volatile_lru, {{1000, 1000}, {800, 0}, {}});
  EXPECT_EQ(pool.share_of(0).bytes, 200U);
  EXPECT_FALSE(pool.share_of(1).refuses(800));
  EXPECT_FALSE(pool.share_of(2).refuses(0));
  pool.update(0, {300, 0});
  EXPECT_TRUE(pool.share_of(1).refuses(800));
  EXPECT_TRUE(pool.share_of(2).refuses(0));
}

TEST(BudgetPool, OneExpiringKeyMakesAPartitionEvictable) {
  EXPECT_EQ(partition_use::of(1000, 5000, 1, eviction_policy::volatile_ttl).evictable_bytes, 1U);
  EXPECT_EQ(partition_use::of(1000, 10, 0, eviction_policy::volatile_ttl).evictable_bytes, 0U);
  EXPECT_EQ(partition_use::of(1000, 10, 10, eviction_policy::noeviction).evictable_bytes, 0U);
}

TEST(BudgetPool, RemotePartitionsOfAHashedBucketAreTakenToGrowToo) {
  budget_pool pool{6400, eviction_policy::allkeys_lru, true};
  for (size_t i = 0; i < 64; ++i)
    pool.add({}, i < 32 ? role::backup : role::remote);
  for (size_t i = 0; i < 32; ++i)
    pool.update(i, {150, 150});
  EXPECT_EQ(pool.share_of(0).bytes, 100U);
}

TEST(BudgetPool, TheColdestPartitionsMakeRoomForALargeValue) {
  budget_pool pool{6400, eviction_policy::allkeys_lru, true};
  for (uint64_t i = 0; i < 64; ++i)
    pool.set_offer(pool.add({90, 90}, role::primary), {{{0.0F, i}, 10}, {{0.0F, 100 + i}, 80}});
  pool.rebalance();
  EXPECT_FALSE(pool.share_of(0).cutoff);
  pool.update(63, {800, 800});
  EXPECT_EQ(pool.share_of(63).bytes, 800U);
  EXPECT_EQ(pool.share_of(0).bytes, 80U);
  EXPECT_FALSE(pool.holds_writes());
  pool.update(63, {2000, 2000});
  EXPECT_TRUE(pool.holds_writes());
}

/// Db 0 is larger than db 1, and has newer keys.
budget_pool two_dbs(role second) {
  budget_pool pool{1000, eviction_policy::allkeys_lru, false};
  pool.set_offer(pool.add({800, 800}, role::primary, 0), {{{0.0F, 9}, 800}});
  pool.set_offer(pool.add({300, 300}, second, 1), {{{0.0F, 1}, 300}});
  pool.rebalance();
  return pool;
}

TEST(BudgetPool, TheDbWithTheColdestKeysEvicts) {
  auto pool = two_dbs(role::primary);
  EXPECT_EQ(pool.share_of(0).bytes, 800U);
  EXPECT_EQ(pool.share_of(1).bytes, 200U);
  EXPECT_FALSE(pool.holds_writes()); // The budget was lowered.
  pool.set_offer(1, {{{0.0F, 10}, 300}});
  EXPECT_EQ(pool.share_of(0).bytes, 700U);
  EXPECT_EQ(pool.share_of(1).bytes, 300U);
}

TEST(BudgetPool, ANodeLeavesEvictionToAColderPeerUnlessThatIsSilentOrOld) {
  std::string sent;
  byte_writer out{sent};
  write_offer(out, {{{0.0F, 1}, 300}});
  byte_reader in{sent};
  auto offer = read_offer(in);
  auto share_with = [](peer_victims peers) {
    auto pool = two_dbs(role::backup);
    pool.set_peers(std::move(peers));
    pool.rebalance();
    return pool.share_of(0).bytes;
  };
  EXPECT_EQ(share_with({offer}), 800U);
  EXPECT_EQ(share_with({}), 700U);
  EXPECT_EQ(share_with({offer, false, false}), 700U);
}

TEST(BudgetPool, SharesEvictTheExcessAndNoMore) {
  for (uint32_t seed = 0; seed < 1000; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    std::mt19937 random{seed};
    std::vector<partition_use> uses(1 + random() % 9);
    for (auto& use : uses) {
      use.evictable_bytes = random() % 3 == 0 ? 0 : random() % 600;
      use.bytes = use.evictable_bytes + random() % 100;
    }
    auto pool = pool_of(eviction_policy::volatile_lru, uses);
    auto before = pool.used_bytes();
    for (size_t i = 0; i < uses.size(); ++i) {
      auto excess = uses[i].bytes - std::min(uses[i].bytes, pool.share_of(i).bytes);
      ASSERT_LE(excess, uses[i].evictable_bytes);
      pool.update(i, {uses[i].bytes - excess, uses[i].evictable_bytes - excess});
    }
    EXPECT_GE(pool.used_bytes(), std::min<uint64_t>(before, 1000));
    EXPECT_LE(pool.used_bytes(), 1000U);
  }
}

} // namespace
} // namespace crema::protocol::budget_pool_test
