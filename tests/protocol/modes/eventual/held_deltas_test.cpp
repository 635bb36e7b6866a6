#include "protocol/modes/eventual/held_deltas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::held_deltas_test {

using verdict = held_deltas::verdict;

TEST(HeldDeltas, WaitsWhileTheZoneCanMakeTheQuorum) {
  held_deltas x;
  x.on_held(2);
  EXPECT_EQ(x.review(2, true, true), verdict::wait);
  EXPECT_TRUE(x.is_held_by(2));
  EXPECT_FALSE(x.is_held_by(1));
}

TEST(HeldDeltas, AnOwnerThatTheQuorumNeedsMayHoldTheDeltaNoLonger) {
  held_deltas x;
  x.on_held(2);
  x.on_held(3);
  EXPECT_EQ(x.review(2, true, false), verdict::send_again);
  EXPECT_FALSE(x.is_held_by(2));
  EXPECT_FALSE(x.may_be_held_by(2));
  EXPECT_TRUE(x.is_held_by(3));
  EXPECT_TRUE(x.may_be_held_by(3));
}

TEST(HeldDeltas, GivesUpOnAnOwnerThatCannotCount) {
  for (auto zone_suffices : {false, true}) {
    held_deltas x;
    x.on_held(2);
    EXPECT_EQ(x.review(2, false, zone_suffices), verdict::give_up);
    EXPECT_TRUE(x.empty());
    EXPECT_TRUE(x.may_be_held_by(2));
  }
}

} // namespace crema::protocol::held_deltas_test
