#include "apps/transfer/disk_room.hpp"

#include <gtest/gtest.h>

namespace crema::cli::disk_room_test {
namespace {

TEST(DiskRoom, RefusesNothingWhileTheDisksAreUnknown) { EXPECT_EQ(lack_of_disk_room({{"a", 1000, 3}}, {}), ""); }

TEST(DiskRoom, CountsAllCopiesOfAllBuckets) {
  EXPECT_EQ(lack_of_disk_room({{"a", 50, 3}, {"b", 150, 1}}, {100, 100, 100}), "");
  EXPECT_NE(lack_of_disk_room({{"a", 51, 3}, {"b", 150, 1}}, {100, 100, 100}), "");
}

TEST(DiskRoom, OnePartitionMustFitEachOfItsOwners) {
  const std::vector<uint64_t> room{10, 300, 100, 300};
  EXPECT_EQ(lack_of_disk_room({{"a", 300, 2, true}}, room), "");
  EXPECT_EQ(lack_of_disk_room({{"a", 101, 3, false}}, room), "");
  EXPECT_NE(lack_of_disk_room({{"a", 101, 3, true}}, room).find("bucket shard a"), std::string::npos);
}

} // namespace
} // namespace crema::cli::disk_room_test
