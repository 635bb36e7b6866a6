#include "protocol/modes/strong/log/limping_owners.hpp"

#include <gtest/gtest.h>

#include <map>

namespace crema::protocol::strong::limping_owners_test {
namespace {

using namespace std::chrono_literals;
constexpr node_id a{0}, b{1}, c{2};

struct disks final : lease_view {
  bool may_count_on(node_id node, lease_instant /*now*/) const override { return !silent.contains(node); }
  bool has_lapsed(node_id /*node*/, lease_instant /*since*/, lease_instant /*now*/) const override { return false; }
  bool is_free_of(node_id /*node*/, uint64_t /*epoch*/, lease_instant /*now*/) const override { return true; }
  sync_times sync_times_of(node_id node) const override { return times.at(node); }
  limping_owners judge(const std::set<node_id>& in_sync, size_t keep = 2) const {
    return {*this, {owners, in_sync, new_owners}, keep, {}};
  }

  std::map<node_id, sync_times> times{{a, {2ms, {}}}, {b, {3ms, {}}}, {c, {300ms, 300ms}}};
  std::set<node_id> silent, owners{a, b, c}, new_owners;
};

TEST(LimpingOwners, AreDroppedOnlyWhileEnoughQuickOnesAreLeft) {
  disks x;
  EXPECT_TRUE(x.judge({a, b, c}).is_to_be_dropped(c));
  EXPECT_FALSE(x.judge({a, b, c}).is_to_be_dropped(b));
  EXPECT_FALSE(x.judge({a, b, c}, 3).is_to_be_dropped(c));
  EXPECT_FALSE(x.judge({a, c}).is_to_be_dropped(c));
  x.silent = {b};
  EXPECT_FALSE(x.judge({a, b, c}).is_to_be_dropped(c));
}

TEST(LimpingOwners, AreNotDroppedIfOthersLimpTooOrUnknownOrAllAreQuickEnough) {
  disks x;
  for (auto other : {70ms, 0ms}) {
    x.times[b].recent = other;
    EXPECT_FALSE(x.judge({a, b, c}).is_to_be_dropped(c));
  }
  x.times = {{a, {1ms, {}}}, {b, {1ms, {}}}, {c, {90ms, {}}}};
  EXPECT_FALSE(x.judge({a, b, c}).is_to_be_dropped(c));
}

TEST(LimpingOwners, StayOutOnProbationUnlessTheyAreNeeded) {
  disks x;
  x.times[c].recent = 1ms;
  EXPECT_TRUE(x.judge({a, b}).stays_out(c));
  EXPECT_FALSE(x.judge({a}).stays_out(c));
  x.times[c].held = {};
  EXPECT_FALSE(x.judge({a, b}).stays_out(c));
}

TEST(LimpingOwners, AreTakenInByAMoveOnlyIfTheyAreNewOrItCannotEndWithoutThem) {
  disks x;
  constexpr node_id d{3};
  x.times[d] = {};
  x.owners = {a, c, d};
  x.new_owners = {d};
  EXPECT_TRUE(x.judge({a, b}).stays_out(c));
  x.new_owners = {c};
  EXPECT_FALSE(x.judge({a, b}).stays_out(c));
  x.new_owners = {};
  x.owners = {a, c};
  EXPECT_FALSE(x.judge({a, b}).stays_out(c));
  EXPECT_FALSE(x.judge({a, b, c}).is_to_be_dropped(c));
}

struct DiskPace : testing::Test {
  /// Syncs one after the other until the condition holds, for an hour at most. @returns the time that has passed.
  template <class Condition>
  std::chrono::nanoseconds sync_until(std::chrono::milliseconds each, Condition holds) {
    auto began = now;
    for (; !holds() && now < began + 1h; now += each)
      pace.on_sync(now, now + each);
    return now - began;
  }
  std::chrono::nanoseconds until_limping(std::chrono::milliseconds each) {
    return sync_until(each, [this] { return pace.times().held > 0ms; });
  }
  std::chrono::nanoseconds until_quick(std::chrono::milliseconds each) {
    return sync_until(each, [this] { return pace.times().held == 0ms; });
  }
  disk_pace pace;
  lease_instant now{1h};
};

TEST_F(DiskPace, IgnoresOneLongSync) {
  sync_until(10ms, [this] { return pace.times().recent > 0ms; });
  pace.on_sync(now, now + 9s);
  now += 9s;
  EXPECT_EQ(pace.times().recent, 10ms);
  EXPECT_GE(until_limping(10ms), 1h);
  EXPECT_FALSE(pace.probe_is_due(now));
}

TEST_F(DiskPace, APauseOfTheProcessIsNoTimeOfASync) {
  for (auto timer_runs_first : {false, true}) {
    for (int i = 0; i < 20; ++i, now += 600ms) {
      pace.on_awake(now, now + 50ms);
      if (timer_runs_first)
        pace.on_awake(now + 600ms, now + 650ms);
      pace.on_sync(now, now + 600ms);
    }
    EXPECT_FALSE(pace.times().is_limping());
  }
  pace.on_awake(now, std::nullopt);
  EXPECT_LE(until_limping(600ms), 4s);
}

TEST_F(DiskPace, DoublesTheProbationAfterARelapse) {
  EXPECT_LE(until_limping(600ms), 4s);
  EXPECT_EQ(pace.times().recent, 600ms);
  EXPECT_TRUE(pace.probe_is_due(now));
  EXPECT_FALSE(pace.probe_is_due(now));
  EXPECT_EQ(until_quick(10ms), 20s);
  until_limping(600ms);
  EXPECT_EQ(until_quick(10ms), 40s);
  until_limping(10ms); // An hour of health.
  until_limping(600ms);
  EXPECT_EQ(until_quick(10ms), 20s);
}

TEST_F(DiskPace, KeepsLimpingJustBelowTheThreshold) {
  until_limping(110ms);
  EXPECT_GE(until_quick(90ms), 1h);
}

} // namespace
} // namespace crema::protocol::strong::limping_owners_test
