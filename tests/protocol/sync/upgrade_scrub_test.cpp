#include "protocol/sync/upgrade_scrub.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::upgrade_scrub_test {
namespace {

using std::chrono::seconds;

TEST(UpgradeScrub, BeginsWhenAllHaveBeenReadyInOneEpochForAWhile) {
  upgrade_scrub x{true};
  EXPECT_FALSE(x.begins(false, 5, seconds{0}));
  EXPECT_FALSE(x.begins(true, 5, seconds{100}));
  EXPECT_FALSE(x.begins(true, 6, seconds{110}));
  EXPECT_FALSE(x.begins(true, 6, seconds{120}));
  EXPECT_TRUE(x.begins(true, 6, seconds{125}));
  x.ended(6, false);
  EXPECT_FALSE(x.due());
  EXPECT_FALSE(x.begins(true, 6, seconds{200}));
}

TEST(UpgradeScrub, IsRepeatedIfTheRingHasChangedMeanwhileUnlessItWasCancelled) {
  upgrade_scrub x{true};
  x.begins(true, 5, seconds{0});
  x.ended(6, false);
  EXPECT_TRUE(x.due());
  x.ended(6, true);
  EXPECT_FALSE(x.due());
}

} // namespace
} // namespace crema::protocol::upgrade_scrub_test
