#include "protocol/modes/strong/tick_schedule.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::tick_schedule_test {
namespace {

class TickSchedule : public testing::Test {
protected:
  TickSchedule() { schedule_.on_event(id_, entry_); }

  /// @returns the number of ticks up to the next visit.
  uint64_t visit(uint64_t ticks_left = UINT64_MAX) {
    uint64_t ticks = 1;
    while (schedule_.next_tick(++now_).empty() && ticks < 10'000)
      ++ticks;
    schedule_.on_visited(id_, entry_, ticks_left);
    return ticks;
  }
  void rest() {
    for (int i = 0; i < 100; ++i)
      visit();
  }

  tick_schedule schedule_;
  tick_schedule::entry entry_;
  vnode_id id_{1, 2};
  uint64_t now_ = 1000;
};

TEST_F(TickSchedule, MakesATimerAtMostAQuarterLate) {
  for (uint64_t idle = 0; idle < 5000;) {
    auto pause = visit();
    EXPECT_LE(pause, std::max<uint64_t>(idle / 4, 1));
    idle += pause;
  }
  EXPECT_EQ(visit(), tick_schedule::pause_max());
}

TEST_F(TickSchedule, VisitsAPartitionRightAfterAnEvent) {
  rest();
  schedule_.on_event(id_, entry_);
  EXPECT_EQ(visit(), 1U);
  EXPECT_EQ(visit(), 1U);
}

TEST_F(TickSchedule, KeepsADeadline) {
  rest();
  visit(7);
  EXPECT_EQ(visit(0), 7U);
  EXPECT_EQ(visit(), 1U);
}

TEST_F(TickSchedule, CountsTheTicksThatAStallHasSwallowed) {
  rest();
  visit(100);
  now_ += 80;
  EXPECT_EQ(visit(), 20U);
  schedule_.on_event(id_, entry_);
  now_ += 80;
  EXPECT_EQ(visit(), 1U);
  EXPECT_EQ(visit(), 1U) << "the partition has not been idle for the time of the stall";
}

TEST_F(TickSchedule, ForgetsARemovedPartition) {
  schedule_.remove(id_, entry_);
  EXPECT_TRUE(schedule_.next_tick(++now_).empty());
}

} // namespace
} // namespace crema::protocol::strong::tick_schedule_test
