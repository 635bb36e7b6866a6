// An owner catches up or takes a full copy while clients write, and the log of the primary reaches its limits.
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::catch_up_test {
namespace {

using kind = log_message::kind;

/// c has no copy, and gets one window of pages per step. A step is a second with ten writes, so 30 steps outlast kept
/// replies.
class StrongCatchUp : public testing::Test, protected three_replicas {
protected:
  StrongCatchUp() : three_replicas({c}) {}

  void begin(uint64_t catch_up_bytes_max, int keys = 60, size_t window_bytes = 1000) {
    log_limits limits;
    limits.entries_max = 20;
    limits.trim_entries_min = 1;
    limits.catch_up_bytes_max = catch_up_bytes_max;
    limits.page_bytes = 1;
    limits.window_bytes = limits.page_bytes_max = window_bytes;
    (*this)[a].settings().limits = limits;
    down = {c};
    name(a, {a, b});
    for (int i = 0; i < keys; ++i)
      ASSERT_EQ(ask({"SET", "key" + std::to_string(i), "old"}), "OK");
    down.clear();
    holds_back = [](const message& x) { return x.to == c; };
    loses = [this](const message& x) {
      copies_begun += x.what.what == kind::states && x.what.range && x.what.at ? 1 : 0;
      keys_sent += x.what.states.size();
      if (x.what.what == kind::states)
        pages.push_back(x.what);
      return x.what.what == kind::states && pages.size() == lost_page;
    };
  }
  /// @returns whether c has been taken in within so many steps.
  bool copy(int steps, bool with_writes) {
    for (int step = 0; step < steps && !wanted_in_sync().contains(c); ++step) {
      if (step == 10) // Its page has been copied by now.
        ask({"SET", "key0", "new"});
      for (int i = 0; with_writes && i < 10; ++i)
        ask({"INCR", "counter"});
      pass(std::chrono::seconds{1});
      release();
    }
    return wanted_in_sync().contains(c);
  }

  int copies_begun = 0;
  size_t keys_sent = 0, lost_page = 0;
  std::vector<log_message> pages;
};

TEST_F(StrongCatchUp, TheLogIsKeptForTheCopyOfAnOlderRelease) {
  old_releases = {c};
  begin(UINT64_MAX);
  ASSERT_TRUE(copy(300, true));
  EXPECT_EQ(copies_begun, 1);
  EXPECT_EQ(pages.back().page, 0U);
  EXPECT_EQ(keys_of(c), keys_of(a));
}

TEST_F(StrongCatchUp, AnOlderReleaseStartsAgainIfTheLogHasOutgrownItsLimit) {
  old_releases = {c};
  begin(100);
  EXPECT_FALSE(copy(100, true));
  EXPECT_GT(copies_begun, 1);
  EXPECT_LT((*this)[a].copy().entries(), 300U);
  ASSERT_TRUE(copy(300, false));
  EXPECT_EQ(keys_of(c), keys_of(a));
}

TEST_F(StrongCatchUp, TheLogIsNotKeptForAnOwnerThatHasFallenSilent) {
  begin(UINT64_MAX);
  EXPECT_FALSE(copy(5, true));
  down = {c};
  EXPECT_FALSE(copy(100, true));
  EXPECT_LT((*this)[a].copy().entries(), 300U);
}

TEST_F(StrongCatchUp, ACopyOutlastsTheLogAndBothLogsAreTrimmedMeanwhile) {
  begin(100, 2000, 2000);
  ASSERT_FALSE(copy(60, true));
  EXPECT_LT((*this)[c].copy().entries(), 300U);
  auto begun = copies_begun;
  ASSERT_TRUE(copy(300, true));
  EXPECT_EQ(copies_begun, begun);
  EXPECT_EQ(keys_of(c), keys_of(a));
}

TEST_F(StrongCatchUp, ManyPagesAreInFlightAndTheLogDoesNotRepeatTheirKeys) {
  begin(UINT64_MAX);
  copy(1, false);
  EXPECT_GT(pages.size(), 10U);
  ASSERT_TRUE(copy(20, false));
  EXPECT_LE(keys_sent, keys_of(a).size() + 2);
}

TEST_F(StrongCatchUp, ThePagesBehindALostOneAreRefusedAndTheCopyResumes) {
  lost_page = 70;
  begin(UINT64_MAX);
  ASSERT_TRUE(copy(100, true));
  ASSERT_GT(pages.size(), lost_page);
  EXPECT_EQ(copies_begun, 1);
  EXPECT_EQ(keys_of(c), keys_of(a));
}

TEST_F(StrongCatchUp, AnOwnerIsNotProposedBeforeItHasConfirmedTheLastPage) {
  begin(UINT64_MAX, 5);
  holds_back = [is_behind = false](const message& x) mutable {
    is_behind = is_behind || (x.what.range && x.what.range->last);
    return is_behind && x.to == c;
  };
  pass(std::chrono::seconds{1});
  ASSERT_EQ((*this)[c].copy().last(), (*this)[a].copy().last());
  EXPECT_EQ(wanted_in_sync().count(c), 0U);
  release();
  EXPECT_EQ(wanted_in_sync().count(c), 1U);
}

TEST_F(StrongCatchUp, ADistantOwnerIsTakenInAlthoughAnEntryIsAlwaysOnItsWay) {
  begin(UINT64_MAX, 1);
  for (int step = 0; step < 20 && !wanted_in_sync().contains(c); ++step) {
    pass(std::chrono::milliseconds{100});
    release();
    ask({"INCR", "counter"});
  }
  EXPECT_EQ(wanted_in_sync().count(c), 1U);
}

TEST(StrongAdmission, HoldsCommitsOnlyWhileTheBackupKeepsUp) {
  constexpr std::chrono::milliseconds step = admission::lag_max;
  admission x;
  x.on_time({1, 10}, {1, 5}, lease_instant{step});
  x.on_time({1, 20}, {1, 10}, lease_instant{3 * step});
  EXPECT_FALSE(x.holds_commits(lease_instant{3 * step}));
  x.on_time({1, 30}, {1, 20}, lease_instant{3 * step} + step / 2);
  EXPECT_TRUE(x.holds_commits(lease_instant{4 * step}));
  EXPECT_FALSE(x.holds_commits(lease_instant{5 * step}));
}

TEST(StrongCatchUpTurns, KeepTheRateAndGiveEverySecondTurnToTheLog) {
  constexpr node_id to{1};
  catch_up_turns turns{{}};
  turns.set_rate(to, 600'000);
  for (partition_id p = 0; p < 4; ++p)
    turns.add(to, {0, p}, p > 0);
  std::array<int, 4> pages{};
  for (std::chrono::milliseconds now{}; now.count() <= 10'000; now += std::chrono::milliseconds{100})
    while (turns.is_due(lease_instant{now}))
      turns.run(lease_instant{now}, [&](node_id node, vnode_id id, copy_window&) {
        ++pages.at(id.partition);
        turns.add(node, id, id.partition > 0);
        return size_t{10'000};
      });
  for (partition_id p = 0; p < 4; ++p)
    EXPECT_NEAR(pages.at(p), p == 0 ? 300 : 100, 1);
}

/// Offers an empty backup these entries of a log that has three entries of term 1 and two of term 4.
bool takes(const std::vector<position>& entries) {
  memory_log_store store;
  log_copy copy{store, {}, true, {}};
  log_message lead, states;
  lead.runs.extend({1, 3});
  lead.runs.extend({4, 2});
  copy.place_in(lead);
  for (auto at : entries)
    states.records.push_back({at, ""});
  states.until = entries.back();
  return copy.take_states(states);
}

TEST(StrongBackup, RefusesALogWithAGap) {
  EXPECT_TRUE(takes({{1, 1}, {1, 2}, {1, 3}, {4, 1}, {4, 2}, {4, 3}}));
  EXPECT_FALSE(takes({{1, 2}, {1, 3}}));
  EXPECT_FALSE(takes({{1, 1}, {1, 3}}));
  EXPECT_FALSE(takes({{1, 1}, {1, 2}, {4, 1}}));
  EXPECT_FALSE(takes({{1, 1}, {1, 2}, {1, 3}, {4, 2}}));
  EXPECT_FALSE(takes({{4, 1}, {4, 2}}));
}

} // namespace
} // namespace crema::protocol::strong::catch_up_test
