#include "protocol/sizes/request_rates.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::request_rates_test {
namespace {

using namespace std::chrono_literals;

TEST(RequestRates, CoverTheLastSecondsOfEachBucket) {
  request_rates rates;
  rates.count(1, 1, 0s);
  for (auto now = 0ms; now < 20'500ms; now += 10ms)
    rates.count(2, 3, now);
  EXPECT_EQ(rates.per_second(20'500ms).count(1), 0U);
  EXPECT_NEAR(rates.per_second(20'500ms).at(2), 300, 0.01);
  EXPECT_TRUE(rates.per_second(26s).empty());
}

} // namespace
} // namespace crema::protocol::request_rates_test
