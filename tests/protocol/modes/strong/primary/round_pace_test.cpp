#include "protocol/modes/strong/primary/round_pace.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::round_pace_test {
namespace {

struct RoundPace : testing::Test {
  void write(int count, node_id coordinator = {}) {
    for (int i = 0; i < count; ++i)
      pace.on_write(coordinator, now);
  }
  void round(int meanwhile = 0) {
    pace.on_begun(now);
    write(meanwhile);
    pace.on_ended(now += takes);
  }
  round_pace pace;
  lease_instant now{};
  std::chrono::nanoseconds takes = std::chrono::microseconds{300};
};

TEST_F(RoundPace, NeverHoldsUpALoneClient) {
  for (int i = 0; i < 5; ++i) {
    write(1);
    EXPECT_FALSE(pace.waits_until());
    round();
  }
}

TEST_F(RoundPace, ResolutionsWaitBrieflyForARoundThatSomebodyNeeds) {
  pace.on_resolution(now);
  pace.on_resolution(now + takes);
  EXPECT_EQ(pace.waits_until(), now + round_pace::resolution_wait_max);
  pace.on_awaited();
  EXPECT_FALSE(pace.waits_until());
  round();
  EXPECT_FALSE(pace.waits_until());
  pace.on_resolution(now);
  EXPECT_TRUE(pace.waits_until());
  write(1);
  EXPECT_FALSE(pace.waits_until());
}

TEST_F(RoundPace, WaitsForThoseWhoWereAnsweredAsLongAsTheirRoundTook) {
  write(4);
  round(3);
  write(3);
  EXPECT_EQ(pace.waits_until(), now + takes);
  write(1);
  EXPECT_FALSE(pace.waits_until());
  takes = std::chrono::seconds{1};
  round(1);
  EXPECT_EQ(pace.waits_until(), now + round_pace::wait_max);
}

TEST_F(RoundPace, WaitsForTheCoordinatorsOfTheLastRounds) {
  write(1, node_id{1});
  round();
  write(5);
  EXPECT_EQ(pace.waits_until(), now + takes);
  write(1, node_id{1});
  EXPECT_FALSE(pace.waits_until());
}

TEST_F(RoundPace, RarelyWaitsForClientsThatDoNotComeBack) {
  write(4);
  size_t waits = 0;
  for (size_t i = 0; i < 3 * (round_pace::rounds_without_wait + 1); ++i) {
    round(4);
    waits += pace.waits_until() ? 1 : 0;
  }
  EXPECT_EQ(waits, 3U);
}

} // namespace
} // namespace crema::protocol::strong::round_pace_test
