#include "protocol/usual_time.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::usual_time_test {

namespace {

using std::chrono::microseconds;

/// After many durations from 100 to 1,100 us, evenly spread, `times` as long.
double estimate(usual_time& x, double times) {
  std::mt19937 random{7};
  std::uniform_real_distribution<double> spread{100, 1100};
  for (int i = 0; i < 2000; ++i)
    x.add(microseconds{static_cast<int64_t>(times * spread(random))});
  return static_cast<double>(x.value().count()) / 1000;
}

} // namespace

TEST(UsualTime, IsNearTheQuantile) {
  usual_time half{0.5}, most{0.95};
  EXPECT_EQ(half.value().count(), 0);
  EXPECT_NEAR(estimate(half, 1), 600, 200);
  EXPECT_NEAR(estimate(most, 1), 1050, 200);
}

TEST(UsualTime, FollowsChangesInBothDirections) {
  usual_time half{0.5};
  estimate(half, 1);
  EXPECT_NEAR(estimate(half, 100), 60000, 20000);
  EXPECT_NEAR(estimate(half, 1), 600, 200);
}

TEST(UsualTime, GrowsAgainAfterDurationsOfNothing) {
  usual_time half{0.5};
  for (int i = 0; i < 1000; ++i)
    half.add(microseconds{0});
  EXPECT_NEAR(estimate(half, 1), 600, 200);
}

} // namespace crema::protocol::usual_time_test
