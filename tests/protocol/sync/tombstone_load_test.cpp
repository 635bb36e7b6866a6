#include "protocol/sync/tombstone_load.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::tombstone_load_test {
namespace {

using stage = tombstone_outlook::stage;
constexpr disk_state ample{disk_level::ample, 1160, 160}, full{disk_level::full, 150, 160};

tombstone_outlook outlook(const tombstone_load& load, const disk_state& disk, uint64_t limit = 0) {
  ring x;
  x.members = {{node_id{0}, "n0", "", "", 1}, {node_id{1}, "n1", "", "", 1}};
  return assess_tombstones(load, limit, disk, x, {node_id{1}});
}

TEST(TombstoneLoad, IsLimitedByTheSettingOrTheDisk) {
  EXPECT_EQ(outlook({100}, ample).bytes_max, 1100U);
  EXPECT_EQ(outlook({100}, ample, 500).bytes_max, 500U);
  EXPECT_EQ(outlook({100}, ample, 5000).bytes_max, 1100U);
}

TEST(TombstoneLoad, WarnsHalfWayToAFullDisk) {
  EXPECT_EQ(outlook({1000}, ample).warning, "");
  EXPECT_EQ(outlook({1001}, ample).level, stage::growing);
  EXPECT_EQ(outlook({1001}, full).level, stage::refusing);
  EXPECT_NE(outlook({1001}, full).warning.find("`crema ctl plan remove n1`"), std::string::npos);
}

TEST(TombstoneLoad, IsNotBlamedForADiskFullOfLiveData) {
  EXPECT_EQ(outlook({}, full).level, stage::harmless);
  EXPECT_FALSE(outlook({}, full).needs_space);
  EXPECT_FALSE(delays_copies(0, full));
  EXPECT_TRUE(outlook({0, 100}, full).needs_space);
  EXPECT_TRUE(delays_copies(100, full));
}

} // namespace
} // namespace crema::protocol::tombstone_load_test
