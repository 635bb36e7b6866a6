// A write to a sharded cache that is larger than its partition's share of the budget.
#include "protocol/sizes/bucket_budget.hpp"
#include "tests/simulation/small_worlds.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::large_write_test {

using std::chrono::seconds;

TEST(LargeWrite, WaitsOnlyBrieflyForPartitionsThatDoNotEvict) {
  auto o = strong_world::with_one_partition();
  auto& bucket = o.cluster.buckets.front();
  bucket.in_one_partition = false;
  bucket.n = bucket.r = bucket.w = 1;
  bucket.maxmemory = 2'000'000;
  bucket.maxmemory_policy = protocol::eviction_policy::allkeys_lru;
  strong_world w{o};
  std::string value(50'000, 'v'), healthy_key;
  for (int i = 0, stored = 0; stored < 10; ++i) {
    auto key = std::to_string(i);
    if (w.owners(0, key).front() == 2) {
      ASSERT_EQ(w.reply_to(0, {"SET", key, value}), "OK");
      ++stored;
    } else {
      healthy_key = key;
    }
  }
  w.run(seconds{1});  // Heartbeats bring its offer.
  w.crash_process(2); // Its partitions keep their sizes.
  topology_order lower;
  lower.what = topology_order::kind::users;
  lower.users.push_back({protocol::bucket_setting(0, protocol::setting::maxmemory), "", "200000", true});
  w.order(0, lower);
  ASSERT_EQ(w.newest_ring().buckets.front().maxmemory, 200'000U);
  ASSERT_EQ(w.reply_to(0, {"SET", healthy_key, value}), "OK"); // Only further growth is held back.
  auto reply = w.ask(0, {"SET", healthy_key, value});
  w.run(std::chrono::milliseconds{500});
  EXPECT_EQ(*reply, "") << "It first waits for the eviction.";
  w.run(seconds{2});
  EXPECT_EQ(*reply, "OK");
}

} // namespace crema::simulation::large_write_test
