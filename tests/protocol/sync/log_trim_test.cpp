#include "protocol/sync/log_trim.hpp"

#include <gtest/gtest.h>

namespace log_trim_test {

using namespace crema;
using namespace crema::protocol;

namespace {

dot_clock clock_of(std::initializer_list<dot_range> ranges) {
  dot_clock result;
  for (const auto& r : ranges)
    result.add(r);
  return result;
}

constexpr trim_limits limits{100, 10};

uint64_t trimmed_dots(const dot_clock& clock, const dot_clock& trimmed, const dot_clock& stable,
                      uint64_t waiting = 50) {
  return count(ranges_to_trim(clock, trimmed, stable, limits, waiting));
}

TEST(LogTrim, WaitsForManyDotsWhileTheVnodeIsWrittenTo) {
  auto all = clock_of({{1, 1, 300}});
  EXPECT_EQ(trimmed_dots(all, {}, clock_of({{1, 1, 99}})), 0U);
  EXPECT_EQ(trimmed_dots(all, {}, clock_of({{1, 1, 100}})), 100U);
}

TEST(LogTrim, TakesTheLastOnesWhenTheVnodeRests) {
  auto all = clock_of({{1, 1, 3}});
  EXPECT_EQ(trimmed_dots(all, {}, all), 3U);
  EXPECT_EQ(trimmed_dots(all, all, all), 0U);
}

TEST(LogTrim, LetsShortPiecesGrowAsLongAsTheyAreFew) {
  auto all = clock_of({{1, 1, 1000}});
  auto stable = clock_of({{1, 1, 200}, {1, 300, 305}, {1, 400, 405}});
  EXPECT_EQ(trimmed_dots(all, {}, stable), 200U);
  EXPECT_EQ(trimmed_dots(all, {}, stable, 5), 212U);
}

TEST(LogTrim, TakesAShortPieceThatCannotGrow) {
  auto all = clock_of({{1, 1, 1000}});
  auto trimmed = clock_of({{1, 1, 200}, {1, 206, 500}});
  auto stable = clock_of({{1, 1, 700}});
  EXPECT_EQ(trimmed_dots(all, trimmed, stable), 205U);
}

} // namespace

} // namespace log_trim_test
