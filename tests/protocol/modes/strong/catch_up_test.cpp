// An owner catches up or takes a full copy while clients write, and the log of the primary reaches its limits.
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::catch_up_test {
namespace {

using kind = log_message::kind;

/// c has no copy, and gets one page per step. A step is a second with ten writes, so 30 steps outlast kept replies.
class StrongCatchUp : public testing::Test, protected three_replicas {
protected:
  StrongCatchUp() : three_replicas({c}) {}

  void begin(uint64_t catch_up_bytes_max) {
    log_limits limits;
    limits.entries_max = 20;
    limits.trim_entries_min = 1;
    limits.catch_up_bytes_max = catch_up_bytes_max;
    limits.page_bytes = 1;
    (*this)[a].settings().limits = limits;
    down = {c};
    name(a, {a, b});
    for (int i = 0; i < 60; ++i)
      ASSERT_EQ(ask({"SET", "key" + std::to_string(i), "old"}), "OK");
    down.clear();
    holds_back = [](const message& x) { return x.to == c; };
    loses = [this](const message& x) {
      copies_begun += x.what.what == kind::states && x.what.range && x.what.at ? 1 : 0;
      return false;
    };
  }
  /// @returns whether c has been taken in within so many steps.
  bool copy(int steps, bool with_writes) {
    for (int step = 0; step < steps && wanted_in_sync().count(c) == 0; ++step) {
      if (step == 10) // Its page has been copied by now.
        ask({"SET", "key0", "new"});
      for (int i = 0; with_writes && i < 10; ++i)
        ask({"INCR", "counter"});
      pass(std::chrono::seconds{1});
      release();
    }
    return wanted_in_sync().count(c) > 0;
  }

  int copies_begun = 0;
};

TEST_F(StrongCatchUp, ACopyEndsUnderSteadyWritesBecauseTheLogIsKeptForIt) {
  begin(UINT64_MAX);
  ASSERT_TRUE(copy(300, true));
  EXPECT_EQ(copies_begun, 1);
  EXPECT_EQ(keys_of(c), keys_of(a));
}

TEST_F(StrongCatchUp, ACopyStartsAgainIfTheLogHasOutgrownItsLimit) {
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

/// Two partitions of one shard, whose primary is a. Their window has room for one page, and pages to c are held back.
class StrongCatchUpWindow : public testing::Test {
protected:
  static constexpr node_id a{0}, b{1}, c{2};

  StrongCatchUpWindow() { limits.window_bytes = 0; }

  /// c is absent while a key is written, and then returns.
  void begin(three_replicas& x) {
    x[a].settings().limits = limits;
    x[a].settings().window = window;
    x.down = {c};
    x.name(a, {a, b});
    ASSERT_EQ(x.ask({"SET", "key", "value"}), "OK");
    x.down.clear();
    x.holds_back = [this](const three_replicas::message& m) {
      auto is_page = m.to == c && m.what.what == kind::states;
      pages += is_page ? 1 : 0;
      return is_page;
    };
    x.pass(std::chrono::seconds{1});
  }

  log_limits limits;
  catch_up_window window;
  three_replicas first{{c}};
  int pages = 0;
};

TEST_F(StrongCatchUpWindow, ACopyWaitsUntilAnotherHasEnded) {
  three_replicas second{{c}};
  begin(first);
  begin(second);
  second.pass(std::chrono::seconds{10});
  EXPECT_EQ(pages, 1);
  for (auto* x : {&first, &second}) {
    x->pass(std::chrono::milliseconds{100});
    x->release(); // The keys.
    x->release(); // The log.
    EXPECT_EQ(x->wanted_in_sync().count(c), 1U);
    EXPECT_EQ(x->keys_of(c), x->keys_of(a));
  }
}

TEST_F(StrongCatchUpWindow, ACatchUpFromTheLogDoesNotWaitForAFullCopy) {
  three_replicas second;
  begin(first);
  begin(second);
  EXPECT_EQ(pages, 2);
}

TEST_F(StrongCatchUpWindow, AnOwnerThatIsInSyncDoesNotWait) {
  three_replicas behind, other;
  begin(behind);
  ASSERT_GT(window.bytes(c, catch_up_window::source::log), 0U);
  other[a].settings().limits = limits;
  other[a].settings().window = window;
  other.name(a, {a, b, c});
  EXPECT_EQ(other.ask({"SET", "key", "value"}), "OK");
}

TEST_F(StrongCatchUpWindow, APrimaryThatIsReplacedGivesItsRoomBack) {
  begin(first);
  ASSERT_GT(window.bytes(c, catch_up_window::source::full_copy), 0U);
  first.name(b, {a, b});
  EXPECT_EQ(window.bytes(c, catch_up_window::source::full_copy), 0U);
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
