#include "protocol/clients/tracking_table.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::tracking_table_test {
namespace {

using clients = std::vector<uint64_t>;

TEST(TrackingTable, GivesTheClientsOfAKeyOnce) {
  tracking_table x;
  EXPECT_TRUE(x.add(1, "k"));
  EXPECT_FALSE(x.add(1, "k"));
  x.add(2, "k");
  x.add(3, "k");
  EXPECT_EQ(x.take("k", 2), (clients{1, 3}));
  EXPECT_EQ(x.take("k"), clients{2});
  EXPECT_EQ(x.take("k"), clients{});
  EXPECT_EQ(x.bytes(), 0U);
}

TEST(TrackingTable, KeepsNothingOfAClientThatHasLeft) {
  tracking_table x;
  x.add(1, "own");
  x.add(1, "shared");
  x.add(2, "shared");
  x.remove(1);
  EXPECT_EQ(std::make_pair(x.keys(), x.items()), std::make_pair(size_t{1}, size_t{1}));
  EXPECT_EQ(x.take("shared"), clients{2});
}

TEST(TrackingTable, EvictsUntilItIsWithinBothLimits) {
  tracking_table x;
  auto evict = [&x](size_t keys_max, size_t bytes_max) {
    while (auto key = x.next_to_evict(keys_max, bytes_max))
      ASSERT_EQ(x.take(*key), clients{1});
  };
  for (int i = 0; i < 100; ++i)
    x.add(1, std::to_string(i).append(1000, 'x'));
  evict(40, SIZE_MAX);
  EXPECT_EQ(x.keys(), 40U);
  evict(40, 10'000);
  EXPECT_EQ(x.keys(), 8U);
}

} // namespace
} // namespace crema::protocol::tracking_table_test
