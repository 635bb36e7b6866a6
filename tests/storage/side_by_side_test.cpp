#include "storage/side_by_side.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <thread>
#include <vector>

namespace crema::storage::testing::side_by_side_test {
namespace {

enum class served_by { cache, disk };

/// @returns how many threads took part.
size_t threads_for(side_by_side& reader, size_t count, served_by source) {
  std::vector<int> times_read(count);
  std::vector<std::thread::id> by(count);
  reader.run(count, [&](size_t from, size_t to) {
    for (auto i = from; i < to; ++i) {
      if (source == served_by::disk)
        std::this_thread::sleep_for(std::chrono::milliseconds{1});
      ++times_read.at(i);
      by.at(i) = std::this_thread::get_id();
    }
  });
  EXPECT_EQ(times_read, std::vector<int>(count, 1));
  return std::set<std::thread::id>(by.begin(), by.end()).size();
}

TEST(SideBySide, SharesReadsAmongThreadsOnlyWhileTheyWait) {
  side_by_side reader;
  EXPECT_EQ(threads_for(reader, 200, served_by::cache), 1U);
  EXPECT_EQ(threads_for(reader, 20, served_by::disk), 1U) << "that it waits is not known before";
  EXPECT_EQ(threads_for(reader, 21, served_by::disk), 8U);
  EXPECT_EQ(threads_for(reader, 3, served_by::disk), 3U);
  EXPECT_EQ(threads_for(reader, 1, served_by::disk), 1U);
  EXPECT_EQ(threads_for(reader, 200, served_by::cache), 8U);
  EXPECT_EQ(threads_for(reader, 200, served_by::cache), 1U);
}

TEST(SideBySide, ServesSeveralLanesAtATime) {
  side_by_side reader;
  auto read_often = [&reader] {
    for (size_t count = 0; count < 20; ++count)
      threads_for(reader, count, served_by::disk);
  };
  std::thread other{read_often};
  read_often();
  other.join();
}

} // namespace
} // namespace crema::storage::testing::side_by_side_test
