#include "protocol/modes/strong/log/sender_pace.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::sender_pace_test {
namespace {

struct SenderPace : testing::Test {
  void write(int node, size_t writes) { pace.on_writes(static_cast<node_id>(node), writes, now); }
  /// @returns whether the sync would have waited.
  bool sync() {
    auto waits = pace.waits_until().has_value();
    pace.on_begun(now);
    pace.on_ended(now += takes);
    return waits;
  }
  sender_pace pace;
  lease_instant now{};
  std::chrono::nanoseconds takes = std::chrono::microseconds{300};
};

TEST_F(SenderPace, NeverHoldsUpASinglePrimaryOrALoneWrite) {
  for (int i = 0; i < 20; ++i) {
    i < 10 ? write(0, 100) : write(i % 3, 1);
    EXPECT_FALSE(sync());
  }
}

TEST_F(SenderPace, WaitsForAllRecentWritersAsLongAsASyncTakes) {
  write(1, 10);
  write(2, 10);
  sync();
  write(0, 10);
  write(1, 10);
  EXPECT_EQ(pace.waits_until(), now + takes);
  write(2, 1);
  takes = std::chrono::seconds{1};
  EXPECT_FALSE(sync());
  write(0, 10);
  EXPECT_EQ(pace.waits_until(), now + std::chrono::milliseconds{2});
}

TEST_F(SenderPace, RarelyWaitsForWritersThatTakeTurns) {
  int waits = 0;
  for (int i = 0; i < 1000; ++i) {
    write(i % 2, 10);
    waits += sync() ? 1 : 0;
  }
  EXPECT_LT(waits, 20);
}

} // namespace
} // namespace crema::protocol::strong::sender_pace_test
