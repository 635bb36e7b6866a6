#include "base/repeat_filter.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace crema::repeat_filter_test {
namespace {

using namespace std::chrono_literals;

TEST(RepeatFilter, AlternatingLinesPassEverLessOftenAndAreCounted) {
  repeat_filter filter;
  std::vector<std::chrono::milliseconds> passed;
  uint64_t counted = 0;
  for (auto now = 0ms; now <= 183s; now += 100ms) {
    auto left_out = filter.pass("a", now);
    EXPECT_EQ(filter.pass("b", now), left_out);
    if (left_out) {
      passed.push_back(now);
      counted += *left_out + 1;
    }
  }
  EXPECT_EQ(passed, (std::vector<std::chrono::milliseconds>{0s, 1s, 3s, 7s, 15s, 31s, 63s, 123s, 183s}));
  EXPECT_EQ(counted, 1831U);
}

TEST(RepeatFilter, ALineThatIsRarerThanOnceASecondAlwaysPasses) {
  repeat_filter filter;
  for (auto now = 0s; now < 5s; ++now)
    EXPECT_EQ(filter.pass("a", now), 0U);
}

TEST(RepeatFilter, TheOldestLineIsForgotten) {
  repeat_filter filter;
  for (size_t i = 0; i <= repeat_filter::lines_max; ++i)
    EXPECT_TRUE(filter.pass(std::to_string(i), std::chrono::microseconds{i}));
  EXPECT_FALSE(filter.pass("1", 1ms));
  EXPECT_TRUE(filter.pass("0", 1ms));
}

} // namespace
} // namespace crema::repeat_filter_test
