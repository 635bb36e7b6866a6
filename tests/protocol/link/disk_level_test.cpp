#include "protocol/link/disk_level.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::disk_level_test {
namespace {

constexpr uint64_t mib = 1 << 20, gib = mib << 10;

TEST(DiskLevel, TheReserveSuitsSmallAndLargeDisks) {
  EXPECT_EQ(default_reserve(60 * mib, 16 * mib), 15 * mib);
  EXPECT_EQ(default_reserve(2 * gib, 16 * mib), 256 * mib);
  EXPECT_EQ(default_reserve(20 * gib, 16 * mib), gib);
  EXPECT_EQ(default_reserve(10'000 * gib, 16 * mib), 2 * gib);
  EXPECT_EQ(default_reserve(10'000 * gib, gib), 16 * gib);
}

TEST(DiskLevel, RisesAtEachLimit) {
  auto level = [](uint64_t room, uint64_t stored = 0) { return next_level(disk_level::ample, room, 800, stored); };
  EXPECT_EQ(level(1600), disk_level::ample);
  EXPECT_EQ(level(1599), disk_level::low);
  EXPECT_EQ(level(800), disk_level::low);
  EXPECT_EQ(level(799), disk_level::full);
  EXPECT_EQ(level(400), disk_level::full);
  EXPECT_EQ(level(399), disk_level::exhausted);
  EXPECT_EQ(level(9000, 100'000), disk_level::low) << "a large database is warned of earlier";
}

TEST(DiskLevel, WritesBetweenTwoCompactionsUseOnlyAPartOfTheReserve) {
  EXPECT_EQ(room_floor(9000, 800), 550U);
  EXPECT_EQ(room_floor(800, 800), 550U);
  EXPECT_EQ(room_floor(480, 800), 410U);
  EXPECT_EQ(room_floor(160, 800), 150U) << "deletes go on in small steps";
}

TEST(DiskLevel, FallsOnlyWithRoomToSpare) {
  EXPECT_EQ(next_level(disk_level::exhausted, 499, 800, 0), disk_level::exhausted);
  EXPECT_EQ(next_level(disk_level::exhausted, 500, 800, 0), disk_level::full);
  EXPECT_EQ(next_level(disk_level::full, 899, 800, 0), disk_level::full);
  EXPECT_EQ(next_level(disk_level::full, 900, 800, 0), disk_level::low);
  EXPECT_EQ(next_level(disk_level::low, 1699, 800, 0), disk_level::low);
  EXPECT_EQ(next_level(disk_level::exhausted, 1700, 800, 0), disk_level::ample);
}

} // namespace
} // namespace crema::protocol::disk_level_test
