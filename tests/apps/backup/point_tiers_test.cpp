#include "apps/backup/point_tiers.hpp"

#include "apps/backup/moment.hpp"
#include "base/containers.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

namespace crema::cli {
namespace {

TEST(PointTiers, KeepEveryChainWholeAndShortForWeeks) {
  constexpr uint64_t step_ms = 25'000, day_ms = 86'400'000;
  auto ages = parse_tier_ages({"10m", "1h", "1d", "3d"}).value();
  std::vector<tiered_point> points;
  auto find = [&points](uint64_t number) {
    return std::find_if(points.begin(), points.end(), [=](auto& x) { return x.number == number; });
  };
  for (uint64_t number = 1; number * step_ms < 8 * day_ms; ++number) {
    points.push_back({number, 1, number * step_ms, number - 1, true, true, number == 1});
    auto choice = choose_tier(points);
    points.back().tier = choice.tier;
    points.back().base = choice.base != 0 ? choice.base : points.back().base;
    if (number % 50 != 0)
      continue;
    auto plan = plan_thinning(points, ages, number * step_ms);
    for (auto detached : plan.detached)
      find(detached)->base = 0;
    std::erase_if(points, [&plan](const auto& x) { return contains(plan.removed, x.number); });
    for (const auto& x : points)
      ASSERT_TRUE(x.base == 0 || find(x.base) != points.end()) << x.number;
    ASSERT_LT(points.size(), 30U + 120 + 48 + 5);
    ASSERT_TRUE(number * step_ms < 4 * day_ms || points.front().begun_ms < number * step_ms - 2 * day_ms);
  }
  size_t chain = 0;
  for (auto x = points.end() - 1; x->base != 0; x = find(x->base))
    ++chain;
  EXPECT_LT(chain, 3U + 60 + 24 + 4);
}

TEST(PointTiers, SpareSingleBackupsAndTheLastPointThatLacksNothing) {
  std::vector<tiered_point> points{
      {1, 0, 0, 0}, {2, 4, 0, 1}, {3, 1, 0, 2}, {4, 2, 0, 2}, {5, 1, 0, 4, true, false}, {6, 2, 0, 4, true, false}};
  auto plan = plan_thinning(points, {1, 1, 1, 1}, 100);
  EXPECT_EQ(plan.removed, (std::vector<uint64_t>{5, 3}));
  EXPECT_TRUE(plan.detached.empty());
  EXPECT_FALSE(parse_tier_ages({"1d", "1h", "7d", "30d"}));
}

TEST(Moment, TakesTheUsualSpellings) {
  ::setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
  ::tzset();
  constexpr uint64_t at = 1'799'154'120'000, now = at + 600'000; // 2027-01-05 14:02 and 14:12 CET.
  for (const auto* text :
       {"14:02", "14:02:00", "2:02pm", "2:02 PM", "today 14:02", "2027-01-05 14:02", "2027/1/5 14:02:00.000",
        "13:02 UTC", "2027-01-05T13:02:00Z", "2027-01-05T08:02:00-05:00", "2027-01-05 14:02 +0100",
        "2027-01-05 14:02:00 CET (+0100)", "10 minutes ago", "10m ago", "-10min", "now-600s", "@1799154120"})
    EXPECT_EQ(parse_moment_ms(text, now), at) << text;
  EXPECT_EQ(parse_moment_ms("yesterday 14:02", now), at - 86'400'000);
  EXPECT_EQ(parse_moment_ms("14:30", now), at + 1'680'000 - 86'400'000);
  EXPECT_EQ(parse_moment_ms("1h30m ago", now), now - 5'400'000);
  for (const auto* text : {"", "14", "24:00", "14:60", "14:2", "13pm", "2027-02-30", "2027-03-28 02:30", "10m",
                           "14:02 EST", "@", "yesterday"})
    EXPECT_EQ(parse_moment_ms(text, now), std::nullopt) << text;
  EXPECT_EQ(moment_with_zone(at), "2027-01-05 14:02:00 CET (+0100)");
  ::unsetenv("TZ");
  ::tzset();
}

} // namespace
} // namespace crema::cli
