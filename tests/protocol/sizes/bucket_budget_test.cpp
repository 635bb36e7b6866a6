#include "protocol/sizes/bucket_budget.hpp"

#include "protocol/message_version.hpp"
#include "protocol/ring/ring_encoding.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "tests/protocol/topology_life.hpp"

namespace crema::protocol::bucket_budget_test {
namespace {

/// Bucket 0 is eventual, and 1, 2, 3 and 20 are strong.
ring ring_with_dbs() {
  auto x = first_ring(members(3), 3);
  x.buckets.resize(1);
  for (uint16_t db : {1, 2, 3, 20}) {
    auto& b = x.buckets.emplace_back();
    b.id = b.db = db;
    b.mode = bucket_mode::strong;
  }
  return x;
}

TEST(BucketBudget, TheDbsOfServeShareOneUnlessTheyHaveTheirOwn) {
  auto x = ring_with_dbs();
  EXPECT_FALSE(budget_of(x.buckets[1], x.settings).is_shared);
  x.settings = x.settings.with({{setting::served, "on"}, {setting::maxmemory, "1000"}});
  x.buckets[2].maxmemory = 500;
  EXPECT_EQ(budget_of(x.buckets[1], x.settings).bytes, 1000U);
  EXPECT_EQ(budget_of(x.buckets[2], x.settings).bytes, 500U);
  EXPECT_EQ(buckets_in_budget(x.buckets[1], x.buckets, x.settings), (std::vector<bucket_id>{1, 3}));
}

TEST(BucketBudget, OnlyARingWithABudgetNeedsTheNewFormat) {
  auto x = ring_with_dbs();
  auto old_format = encode_ring(x).front();
  EXPECT_TRUE(x.is_readable_by(first_with_eviction - 1));
  EXPECT_FALSE(set_bucket_setting(x, bucket_setting(0, setting::maxmemory), "1000"));
  ASSERT_TRUE(set_bucket_setting(x, bucket_setting(1, setting::maxmemory), "1000"));
  ASSERT_TRUE(set_bucket_setting(x, bucket_setting(2, setting::maxmemory_policy), "volatile-ttl"));
  EXPECT_GT(encode_ring(x).front(), old_format);
  EXPECT_FALSE(x.is_readable_by(first_with_eviction - 1));
  EXPECT_EQ(decode_ring(encode_ring(x)).value().buckets, x.buckets);
}

} // namespace
} // namespace crema::protocol::bucket_budget_test
