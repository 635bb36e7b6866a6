#include "actors/loop/output_gate.hpp"

#include <gtest/gtest.h>

namespace crema::test::output_gate_test {

constexpr output_gate::time_point start{std::chrono::seconds{1}};

TEST(OutputGate, IsOpenWhileNoLaneHasWork) {
  output_gate gate;
  gate.on_work(3);
  EXPECT_FALSE(gate.on_turn_ended(3, false));
  EXPECT_FALSE(gate.holds_until(start));
}

TEST(OutputGate, WaitsForOneTurnOfEachLaneThatHasWork) {
  output_gate gate;
  gate.on_work(0);
  gate.on_work(63);
  EXPECT_TRUE(gate.holds_until(start));
  EXPECT_FALSE(gate.on_turn_ended(0, true));
  gate.on_work(1);
  EXPECT_FALSE(gate.on_turn_ended(63, false));
  EXPECT_TRUE(gate.holds_until(start));
  EXPECT_TRUE(gate.on_turn_ended(1, true));
  EXPECT_FALSE(gate.holds_until(start));
  EXPECT_TRUE(gate.holds_until(start)) << "the next output waits for the next turns";
}

TEST(OutputGate, DoesNotWaitForEverForABlockedLane) {
  output_gate gate;
  gate.on_work(0);
  EXPECT_EQ(gate.holds_until(start), start + output_gate::wait_max);
  EXPECT_FALSE(gate.holds_until(start + output_gate::wait_max));
}

} // namespace crema::test::output_gate_test
