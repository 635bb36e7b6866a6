#include "protocol/sync/damaged_copy.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::damaged_copy_test {
namespace {

// The damaged vnode has lost the log entry of a write that no other owner has. No log has ever been trimmed there.
TEST(DamagedCopy, AWholeOwnerWithAYoungLogIsALastResort) {
  dot_clock written, none;
  written.add(dot{1, 1});
  key_ranges lost{"a", "z"}, sound;
  key_remnants remnants;
  copy_extent own{written, written, lost, remnants, false};
  EXPECT_NE(obstacle_to_refill(own, {none, none, sound, remnants, true}, false), nullptr) << "a better copy may come";
  EXPECT_EQ(obstacle_to_refill(own, {none, none, sound, remnants, true}, true), nullptr);
  EXPECT_NE(obstacle_to_refill(own, {none, none, sound, remnants, false}, true), nullptr) << "an empty disk";
}

} // namespace
} // namespace crema::protocol::damaged_copy_test
