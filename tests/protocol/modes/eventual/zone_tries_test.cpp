#include "protocol/modes/eventual/zone_tries.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::zone_tries_test {

TEST(ZoneTries, StaysInTheZoneWhileNoOwnerIsBehind) {
  zone_tries x;
  for (int i = 0; i < 10; ++i)
    EXPECT_FALSE(x.gives_up_on_zone());
}

TEST(ZoneTries, LeavesAtOnceIfNoLocalOwnerHasAnswered) {
  zone_tries x;
  x.on_owner_behind();
  EXPECT_TRUE(x.gives_up_on_zone());
}

TEST(ZoneTries, GivesAZoneThatHasTheWriteFourTriesToRepairItself) {
  zone_tries x;
  for (int failed = 1; failed <= 4; ++failed) {
    x.on_owner_behind();
    x.on_local_answer();
    EXPECT_EQ(x.gives_up_on_zone(), failed == 4) << failed;
  }
}

TEST(ZoneTries, ALocalAnswerCountsForOneTryOnly) {
  zone_tries x;
  x.on_owner_behind();
  x.on_local_answer();
  EXPECT_FALSE(x.gives_up_on_zone());
  EXPECT_TRUE(x.gives_up_on_zone());
}

} // namespace crema::protocol::zone_tries_test
