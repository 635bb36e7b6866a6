// The rules by which a zone applies the causal writes of a zone that was cut off.
#include "protocol/sync/hold_back/hold_back.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::hold_back_test {
namespace {

using verdict = hold_back::verdict;
constexpr vnode_id here{0, 0};
constexpr node_id self{0}, neighbour{1}, remote{2};

dot_clock up_to(uint64_t counter) {
  dot_clock clock;
  clock.add(dot_range{7, 1, counter});
  return clock;
}

ring_ptr two_zones(uint32_t n_per_zone) {
  ring now;
  for (auto id : {self, neighbour, remote}) {
    auto& m = now.members.emplace_back();
    m.id = id;
    m.zone = id == remote ? "west" : "east";
  }
  now.buckets.emplace_back().mode = bucket_mode::causal;
  now.buckets[0].set({3, 1, 1, {n_per_zone, false, false}});
  return std::make_shared<const ring>(std::move(now));
}

/// The remote member has just returned, and the neighbour has gathered its writes.
struct HoldBack : testing::Test {
  HoldBack() {
    rules.on_liveness(neighbour, true);
    rules.on_liveness(remote, true);
    rules.on_note(neighbour, {rules.note().up, rules.note().held, true, 0});
    rules.on_note(remote, {rules.note().up, {}, false, 100});
  }
  verdict after_report(timestamp time, uint64_t writes) {
    rules.on_report(remote, time, {{here, up_to(writes)}});
    rules.compare({{here, up_to(1)}});
    return rules.decide({});
  }

  hold_back rules{self, two_zones(2)};
};

TEST_F(HoldBack, EndsWhenTheDeltasContinueThePages) {
  EXPECT_EQ(after_report(100, 5), verdict::keep);
  rules.add_page(here, up_to(5), 1);
  rules.add_delta(here, {7, 7}, 1);
  EXPECT_EQ(after_report(101, 7), verdict::keep);
  rules.add_delta(here, {7, 6}, 1);
  EXPECT_EQ(after_report(102, 8), verdict::apply);
  EXPECT_FALSE(rules.holds(remote));
}

TEST_F(HoldBack, WaitsForAReportThatVouchesForTheSummaries) {
  EXPECT_EQ(after_report(99, 1), verdict::keep);
  rules.on_note(remote, {rules.note().held, {}, false, 100});
  EXPECT_EQ(after_report(100, 1), verdict::keep) << "the peer does not hear this zone yet";
}

TEST_F(HoldBack, EndsTogetherWithTheNeighbours) {
  rules.on_note(neighbour, rules.note());
  EXPECT_EQ(after_report(100, 1), verdict::keep);
  EXPECT_TRUE(rules.note().has_gathered);
  rules.on_note(neighbour, {rules.note().up, {}, false, 0});
  EXPECT_EQ(rules.decide({}), verdict::apply);
}

TEST_F(HoldBack, IsBoundedInTimeAndSize) {
  EXPECT_EQ(rules.decide({}), verdict::keep);
  EXPECT_EQ(hold_back{rules}.decide(hold_back::gathering_max()), verdict::apply);
  rules.add_page(here, up_to(5), hold_back::bytes_max() + 1);
  EXPECT_EQ(rules.decide({}), verdict::apply);
}

TEST_F(HoldBack, StartsAgainAfterASecondCut) {
  rules.add_page(here, up_to(5), 1);
  EXPECT_TRUE(rules.on_liveness(remote, false));
  EXPECT_TRUE(rules.with_pages(here, {}).empty());
  EXPECT_EQ(rules.decide(2 * hold_back::gathering_max()), verdict::keep);
  EXPECT_FALSE(rules.is_cut_off().value()) << "the neighbour still hears the other zone";
  rules.on_note(neighbour, rules.note());
  EXPECT_TRUE(rules.is_cut_off().value());
}

TEST_F(HoldBack, EndsForAZoneThatIsTooSlowForRequestsButStillAnswersRounds) {
  rules.on_liveness(remote, false, 10);
  rules.on_round(remote, 10);
  EXPECT_FALSE(rules.is_gathering()) << "that round may be from before a cut";
  rules.on_round(remote, 11);
  rules.on_note(remote, {rules.note().up, {}, false, 100});
  EXPECT_EQ(after_report(100, 5), verdict::keep);
  rules.add_page(here, up_to(5), 1);
  EXPECT_EQ(after_report(101, 9), verdict::apply) << "no deltas will come";
  rules.on_liveness(remote, false, 20);
  EXPECT_TRUE(rules.holds(remote));
}

TEST_F(HoldBack, NeedsCopiesInEachZone) {
  EXPECT_TRUE(rules.on_ring(two_zones(0)));
  EXPECT_FALSE(rules.holds(remote));
}

} // namespace
} // namespace crema::protocol::hold_back_test
