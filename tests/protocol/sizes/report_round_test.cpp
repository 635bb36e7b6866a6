#include "protocol/sizes/report_round.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::report_round_test {
namespace {

using namespace std::chrono_literals;

TEST(ReportRound, WaitsOnlyOnceForASilentSource) {
  report_round round{1s};
  EXPECT_EQ(round.begin({1, 2}, 0s), (std::vector<uint32_t>{1, 2}));
  round.on_answer(1, size_report{}, 1ms);
  EXPECT_FALSE(round.try_end(999ms));
  EXPECT_TRUE(round.try_end(1s));
  EXPECT_FALSE(round.try_end(1s));
  EXPECT_EQ(round.begin({1, 2}, 3s), std::vector<uint32_t>{1});
  round.on_answer(1, size_report{}, 3001ms);
  EXPECT_TRUE(round.try_end(3001ms));
  EXPECT_TRUE(round.is_fresh(3004ms));
  EXPECT_FALSE(round.is_fresh(3005ms));
}

TEST(ReportRound, ForgetsOldReportsAndFormerSources) {
  report_round round{1s};
  for (auto source : round.begin({1, 2}, 0s))
    round.on_answer(source, size_report{}, 0s);
  EXPECT_TRUE(round.try_end(0s));
  round.begin({1}, 2s);
  round.on_answer(1, std::nullopt, 2s);
  round.on_answer(2, size_report{}, 2s);
  EXPECT_TRUE(round.try_end(2s));
  EXPECT_EQ(round.reports().size(), 1U);
  round.begin({1}, report_round::memory);
  EXPECT_TRUE(round.reports().empty());
}

} // namespace
} // namespace crema::protocol::report_round_test
