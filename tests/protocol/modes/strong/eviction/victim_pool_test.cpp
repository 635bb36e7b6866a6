#include "protocol/modes/strong/eviction/victim_pool.hpp"

#include <gtest/gtest.h>

#include <set>

namespace crema::protocol::strong::victim_pool_test {
namespace {

/// Holds 200 keys, and stores each key that it misses. Ten uses share a millisecond.
struct small_cache {
  static constexpr size_t capacity = 200;

  explicit small_cache(eviction_policy policy) : pool(uses, policy) {
    uses.configure(capacity, SIZE_MAX, is_lfu(policy));
  }

  /// Uses the keys from `first` on, several times in order. @returns the hits of the last round.
  int loop(int first, int count, int rounds = 1) {
    auto hits = 0;
    for (auto i = 0; i < count * rounds; ++i) {
      auto key = std::to_string(first + i % count);
      auto is_new = stored.insert(key).second;
      hits = (i % count == 0 ? 0 : hits) + (is_new ? 0 : 1);
      if (auto victim = stored.size() > capacity ? pool.take() : std::nullopt) {
        stored.erase(victim->key);
        uses.on_evicted(victim->tag);
      }
      pool.offer({key});
      uses.note(static_cast<use_tag>(hash_of_key(key)), ++now / 10);
    }
    return hits;
  }

  use_table uses;
  victim_pool pool;
  std::set<std::string> stored;
  uint64_t now = 1000;
};

TEST(VictimPool, LfuKeepsHotKeysThroughAScanAndFollowsAShift) {
  small_cache cache{eviction_policy::allkeys_lfu};
  cache.loop(0, 150, 5);
  cache.loop(1000, 5000);
  EXPECT_EQ(cache.loop(0, 150), 150);
  EXPECT_EQ(cache.loop(10'000, 150, 30), 150);
}

TEST(VictimPool, UnderLfuALoopOverMoreKeysThanFitStillHits) {
  small_cache cache{eviction_policy::allkeys_lfu};
  auto hits = 0;
  for (auto round = 0; round < 30; ++round)
    hits += cache.loop(0, 300);
  EXPECT_GT(hits, 30 * 100);
}

TEST(VictimPool, LruKeepsNewKeysWhileTheCacheThrashes) {
  small_cache cache{eviction_policy::allkeys_lru};
  cache.loop(0, 300, 30);
  cache.loop(1000, 20);
  cache.loop(0, 150);
  EXPECT_EQ(cache.loop(1000, 20), 20);
}

TEST(VictimPool, KeysAboveTheCutoffStay) {
  use_table uses;
  victim_pool pool{uses, eviction_policy::volatile_ttl};
  for (uint64_t i = 1; i <= 100; ++i)
    pool.offer({std::to_string(i), 0, i});
  EXPECT_TRUE(pool.take()); // Also chooses the next six.
  EXPECT_TRUE(pool.take(0, {0.0F, 2}));
  EXPECT_FALSE(pool.take(0, {0.0F, 2}));
}

TEST(VictimPool, TheCountsOfAnIdleTableFadeForGood) {
  use_table uses;
  uses.set({7, 100, 1});
  for (uint64_t minute = 1; minute < 70'000; ++minute) {
    uses.age(minute * 60'000);
    ASSERT_EQ(uses.find(7).value().count < 1, minute >= 50);
  }
}

TEST(VictimPool, AFullPoolKeepsTheColderKeys) {
  use_table uses;
  victim_pool pool{uses, eviction_policy::allkeys_lru};
  pool.set_bytes_max(2000);
  for (uint64_t i = 1000; i < 3000; ++i)
    pool.offer({std::to_string(i), i % 2 == 0 ? 1U : 500U});
  EXPECT_GT(pool.size(), 10U);
  EXPECT_LT(pool.size(), 30U);
  while (auto victim = pool.take())
    EXPECT_EQ(victim->written_ms, 1U);
}

TEST(VictimPool, APartialPoolOfHotKeysHasNoVictim) {
  small_cache cache{eviction_policy::allkeys_lru};
  cache.loop(0, 50);
  EXPECT_FALSE(cache.pool.take(500));
  cache.pool.offer({"cold"});
  EXPECT_EQ(cache.pool.take(500).value().key, "cold");
}

} // namespace
} // namespace crema::protocol::strong::victim_pool_test
