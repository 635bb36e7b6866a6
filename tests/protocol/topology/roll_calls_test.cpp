#include "protocol/topology/roll_calls.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::roll_calls_test {
namespace {

constexpr node_id a{0}, b{1}, c{2};
const std::vector<voter> voters{{a, 10}, {b, 11}, {c, 12}};

TEST(RollCalls, AMajorityConfirmsAnEpoch) {
  roll_calls calls;
  auto call = calls.begin();
  calls.on_report(a, {call, 5, 5, 10});
  EXPECT_FALSE(calls.confirms(call, 5, voters));
  calls.on_report(b, {call, 3, 4, 11});
  EXPECT_TRUE(calls.confirms(call, 5, voters));
  EXPECT_EQ(calls.unconfirmed(call, 5, voters), std::vector<node_id>{c});
}

TEST(RollCalls, AVoteForTheNextEpochMustBeDecidedFirst) {
  roll_calls calls;
  auto call = calls.begin();
  calls.on_report(a, {call, 5, 5, 10});
  calls.on_report(b, {call, 5, 6, 11});
  calls.on_report(b, {call, 6, 7, 11});
  EXPECT_FALSE(calls.confirms(call, 5, voters));
  EXPECT_TRUE(calls.confirms(call, 6, voters)) << "epochs that begin after the call are not waited for";
}

TEST(RollCalls, AnOlderReportOrAnotherDiskConfirmsNothing) {
  roll_calls calls;
  auto first = calls.begin();
  auto second = calls.begin();
  calls.on_report(a, {second, 5, 5, 10});
  calls.on_report(b, {first, 5, 5, 11});
  calls.on_report(c, {second, 5, 5, 99});
  EXPECT_TRUE(calls.confirms(first, 5, voters));
  EXPECT_FALSE(calls.confirms(second, 5, voters));
}

TEST(RollCalls, APeerHasAppliedAnEpochUntilItsLinkEnds) {
  roll_calls calls;
  calls.on_report(b, {0, 5, 6, 11});
  calls.on_report(b, {0, 4, 4, 11});
  EXPECT_TRUE(calls.has_applied(b, 5));
  EXPECT_FALSE(calls.has_applied(b, 6));
  calls.on_unlinked(b);
  EXPECT_FALSE(calls.has_applied(b, 5));
}

} // namespace
} // namespace crema::protocol::roll_calls_test
