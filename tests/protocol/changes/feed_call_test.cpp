#include "protocol/changes/feed_call.hpp"

#include "protocol/changes/kept_dots.hpp"
#include "protocol/changes/leaderless_page.hpp"
#include "protocol/sealed_text.hpp"

#include <gtest/gtest.h>

#include <map>

namespace crema::protocol {
namespace {

/// A complete owner of the only partition of a bucket. A later dot wins.
struct feed_owner final : leaderless_source {
  void write(dot d, const std::string& key, const std::string& value) {
    known.add(d);
    log[d] = key;
    value.empty() ? void(values.erase(key)) : void(values[key] = value);
  }
  const dot_clock& clock() const override { return known; }
  const dot_clock& trimmed() const override { return dropped; }
  const dot_clock& closed() const override { return voided; }
  result<void> scan_log(const std::vector<dot_range>& ranges,
                        const std::function<bool(const dot&, std::string_view)>& visit) override {
    for (const auto& r : ranges)
      for (auto x = log.lower_bound({r.replica, r.first}); x != log.upper_bound({r.replica, r.last}); ++x)
        if (!visit(x->first, x->second))
          return {};
    return {};
  }
  result<void> scan(const std::string& after,
                    const std::function<bool(std::string_view, std::string_view)>& visit) override {
    for (auto x = values.upper_bound(after); x != values.end() && visit(x->first, x->second); ++x) {
    }
    return {};
  }
  result<std::string> read(const std::string& key) override { return values.contains(key) ? values[key] : ""; }
  result<change> change_of(std::string key, std::string_view object) const override {
    if (object.empty())
      return change{change::kind::gone, key};
    return change{change::kind::string, key, {}, 0, {{std::string{object}}}};
  }
  result<std::optional<std::set<std::string>>> members_changed_by(const dot_clock& /*writes*/,
                                                                  std::string /*head*/) override {
    return std::nullopt;
  }

  dot_clock known, dropped, voided;
  std::map<dot, std::string> log;
  std::map<std::string, std::string> values;
};

struct ChangeFeed : testing::Test {
  /// One call, in which these owners answer.
  feed_result call(const std::vector<size_t>& answering, uint64_t count = 100) {
    feed_call running{{cursor, false, count, now_ms += 10}, false};
    partition_survey survey{{}, {}, 2, 2 * answering.size() <= owners.size()};
    for (size_t i = 0; i < owners.size(); ++i)
      if (contains(answering, i))
        survey.answers.push_back({node_id(i), "n", {feed_mark::kind::source, owners[i].known, owners[i].voided}});
      else
        survey.unread.push_back("n" + std::to_string(i));
    running.take_survey(0, survey);
    for (auto orders = running.next_round(); !orders.empty(); orders = running.next_round()) {
      auto page = read_leaderless_page(owners[to_index(orders[0].node)], page_query::decode(orders[0].query).value());
      running.take_page(0, change_page::decode(page.value().encode()).value());
    }
    auto found = running.finish();
    if (!found.failed)
      cursor = found.cursor.is_placed ? feed_cursor::parse(found.cursor.text()).value() : found.cursor;
    for (const auto& x : found.changes)
      x.values.empty() ? void(copy.erase(x.key)) : void(copy[x.key] = x.values[0].bytes);
    return found;
  }
  void write_everywhere(dot d, const std::string& key, const std::string& value) {
    for (auto& x : owners)
      x.write(d, key, value);
  }
  bool is_too_old(const std::vector<size_t>& answering) {
    return call(answering).failed.value_or(failure{}).why == errc::behind;
  }

  std::vector<feed_owner> owners{3};
  const std::vector<size_t> all{0, 1, 2};
  feed_cursor cursor{1, 0, 0, 0, false, {{""}}};
  std::map<std::string, std::string> copy;
  uint64_t now_ms = 1000;
};

TEST_F(ChangeFeed, GivesAKeyAgainThatAnOwnerWithoutItsLastWriteHasReplaced) {
  call(all);
  owners[0].write({7, 1}, "k", "new");
  call(all);
  owners[1].write({5, 1}, "k", "old");
  call({1, 2});
  ASSERT_EQ(copy["k"], "old");
  write_everywhere({5, 1}, "k", "old");
  write_everywhere({7, 1}, "k", "new");
  EXPECT_EQ(call(all).reached, feed_result::state::end);
  EXPECT_EQ(copy["k"], "new");
}

TEST_F(ChangeFeed, ACallForNoKeysAllowsForWhatTheConsumerHasReadItself) {
  call(all);
  owners[0].write({7, 1}, "large", "read after the last reply");
  EXPECT_TRUE(call(all, 0).changes.empty());
  owners[0] = {};
  EXPECT_TRUE(is_too_old(all));
}

TEST_F(ChangeFeed, GivesDeletionsToAConsumerThatGoesBackToItsFirstCursor) {
  write_everywhere({7, 1}, "k", "old");
  auto held = call({});
  ASSERT_EQ(std::pair(held.reached, held.cursor.text()), std::pair(feed_result::state::waiting, std::string{"0"}));
  call(all, 0);
  auto stored = cursor;
  call(all);
  call(all);
  ASSERT_EQ(copy["k"], "old");
  cursor = stored;
  write_everywhere({7, 2}, "k", "");
  EXPECT_EQ(call(all).reached, feed_result::state::end);
  EXPECT_TRUE(copy.empty());
}

TEST_F(ChangeFeed, AStoredCursorThatAllowsForLaterRepliesTellsOfALostWrite) {
  call(all);
  auto stored = cursor;
  owners[0].write({7, 1}, "k", "v");
  stored.allow_for(call(all).cursor);
  owners[0] = {};
  cursor = stored;
  EXPECT_TRUE(is_too_old(all));
}

TEST_F(ChangeFeed, AStoredCursorThatAllowsForLaterRepliesRepeatsADeletionThatAnOwnerLacked) {
  write_everywhere({7, 1}, "k", "old");
  owners[0].write({7, 2}, "k", "");
  call(all, 0);
  auto stored = cursor;
  stored.allow_for(call({1, 2}).cursor);
  ASSERT_EQ(copy["k"], "old");
  cursor = stored;
  EXPECT_EQ(call(all).reached, feed_result::state::end);
  EXPECT_TRUE(copy.empty());
}

TEST(StaleOwner, ListsNothingWhileTheOwnersOfAnAcknowledgedWriteAreAway) {
  feed_cursor cursor{1, 0, 0, 0, false, {{""}}, true};
  cursor.partitions[0].dots.have.add(dot{7, 1});
  feed_call running{{cursor, false, 100, 5000}, false};
  running.take_survey(0, {{{node_id{}, "n3", {feed_mark::kind::source, dot_clock{}}}}, {"n1", "n2"}, 2});
  EXPECT_TRUE(running.next_round().empty());
  EXPECT_EQ(running.finish().reached, feed_result::state::waiting);
}

TEST(StaleOwner, IsNotAskedInPlaceOfOneWhosePageHasFailed) {
  feed_cursor cursor{1, 0, 0, 0, false, {{}}, true};
  cursor.partitions[0].dots.have.add(dot{7, 1});
  auto newer = cursor.partitions[0].dots.have;
  newer.add(dot{7, 2});
  feed_call running{{cursor, false, 100, 5000}, false};
  running.take_survey(0, {{{node_id{0}, "n1", {feed_mark::kind::source, newer}},
                           {node_id{2}, "n3", {feed_mark::kind::source, dot_clock{}}}},
                          {"n2"},
                          2});
  ASSERT_EQ(running.next_round().size(), 1U);
  running.take_page(0, fail(errc::storage_failure, "cannot scan"));
  EXPECT_TRUE(running.next_round().empty());
  EXPECT_EQ(running.finish().cause, "cannot scan");
}

TEST_F(ChangeFeed, OutlivesACallAtANodeThatHasBeenCutOffForLong) {
  call(all);
  for (size_t i : {0, 1})
    owners[i].write({7, 1}, "k", "new");
  call({0, 1});
  owners[0].dropped = owners[1].dropped = owners[0].known;
  owners[2].write({5, 1}, "k", "old");
  EXPECT_EQ(call({2}).reached, feed_result::state::waiting);
  EXPECT_EQ(copy["k"], "new");
  EXPECT_FALSE(is_too_old({0, 1}));
}

TEST_F(ChangeFeed, DoesNotBeginAtANodeThatHasBeenCutOffForLong) {
  for (size_t i : {0, 1}) {
    owners[i].write({7, 1}, "k", "new");
    owners[i].dropped = owners[i].known;
  }
  EXPECT_EQ(call({2}).reached, feed_result::state::waiting);
  EXPECT_FALSE(is_too_old({0, 1}));
  EXPECT_EQ(copy["k"], "new");
}

TEST_F(ChangeFeed, TellsOfALostWriteOnceAllOwnersAnswerWithoutIt) {
  call(all);
  owners[0].write({7, 1}, "k", "v");
  call(all);
  owners[0] = {};
  EXPECT_FALSE(is_too_old({1, 2}));
  EXPECT_TRUE(is_too_old(all));
}

TEST_F(ChangeFeed, TellsOfAClosedWriteOnlyIfItWasGiven) {
  call(all);
  auto close = [this](dot d) {
    write_everywhere(d, "", "");
    for (auto& x : owners)
      x.voided.add(d);
  };
  close({7, 1});
  EXPECT_FALSE(is_too_old(all));
  owners[0].write({7, 2}, "k", "v");
  EXPECT_FALSE(is_too_old(all));
  close({7, 2});
  EXPECT_TRUE(is_too_old(all));
}

TEST_F(ChangeFeed, IsTooOldOnlyIfEveryOwnerHasTrimmedAMissingWrite) {
  call(all);
  write_everywhere({7, 1}, "k", "v");
  owners[0].dropped = owners[1].dropped = owners[0].known;
  EXPECT_TRUE(is_too_old({0, 1}));
  EXPECT_FALSE(is_too_old(all));
  EXPECT_EQ(copy["k"], "v");
}

TEST_F(ChangeFeed, IsCompleteOnlyUpToACallThatHasReachedEveryWriteQuorum) {
  auto first = call(all).complete_ms;
  EXPECT_EQ(first, now_ms);
  EXPECT_EQ(call({0}).complete_ms, first);
  for (uint64_t i = 1; i <= 3; ++i)
    write_everywhere({7, i}, std::to_string(i), "v");
  auto some = call({0, 1}, 2);
  EXPECT_EQ(std::pair(some.reached, some.complete_ms), std::pair(feed_result::state::more, first));
  EXPECT_EQ(call({0, 1}).complete_ms, first + 30);
}

TEST(StrongChangeFeed, GivesNoKeyBeforeAllPartitionsHaveAPlace) {
  feed_call running{{{1, 0, 0, 0, false, {{""}, {""}}}, false, 100, 5000}, true};
  running.take_survey(0, {{{node_id{}, "n", {feed_mark::kind::source, {}, {}, {1, 4}, {1, 4}}}}, {}});
  running.take_survey(1, {{}, {"n2"}});
  EXPECT_TRUE(running.next_round().empty());
  auto found = running.finish();
  EXPECT_EQ(std::pair(found.reached, found.cursor.text()), std::pair(feed_result::state::waiting, std::string{"0"}));
  EXPECT_EQ(found.cause, "a partition has no primary that serves");
}

TEST(StrongChangeFeed, IsNotCompleteBeyondAPreparedTransaction) {
  feed_call running{{{1, 0, 0, 0, false, {{}}}, true, 100, 5000}, true};
  running.take_survey(0, {{{node_id{}, "n", {feed_mark::kind::source, {}, {}, {1, 4}, {1, 4}, 30}}}, {}});
  EXPECT_TRUE(running.next_round().empty());
  auto found = running.finish();
  EXPECT_EQ(std::pair(found.reached, found.complete_ms), std::pair(feed_result::state::waiting, uint64_t{4970}));
}

TEST(FeedCursor, RefusesOrSurvivesEveryChangedByte) {
  feed_cursor x{9, 3, 2, 1, true, {{"key", 77, {{1, 2}, 3, {4, 5}, 6}}, {}}, true};
  x.partitions[1].dots.have.add(dot_range{7, 1, 900});
  x.partitions[1].dots.doubtful.add(dot_range{7, 950, 960});
  ASSERT_EQ(feed_cursor::parse(x.text()).value().text(), x.text());
  std::string why;
  auto bytes = unseal("f1", x.text(), SIZE_MAX, why).value();
  for (size_t i = 0; i < bytes.size(); ++i) {
    EXPECT_FALSE(feed_cursor::parse(seal("f1", bytes.substr(0, i))));
    for (char value : {'\0', '\x7f', '\xff'}) {
      auto parsed = feed_cursor::parse(seal("f1", std::string{bytes}.replace(i, 1, 1, value)));
      EXPECT_TRUE(!parsed || feed_cursor::parse(parsed->text()));
    }
  }
}

TEST(KeptDots, KeepsDotsForTheirTimeAndWithinTheBytes) {
  using std::chrono::seconds;
  kept_dots kept;
  dot_clock clock;
  auto tick = [&](int64_t s, uint64_t bytes_max) {
    kept.on_time(lease_instant{seconds{s}}, {seconds{32}, bytes_max}, clock, {}, 10 * clock.size());
    return kept.expired().size();
  };
  clock.add(dot_range{7, 1, 1600}); // As after a restart.
  EXPECT_EQ(tick(0, 16'000), 0U);
  clock.add(dot_range{7, 1601, 1800});
  auto over_bytes = tick(10, 16'000);
  EXPECT_TRUE(over_bytes >= 200 && over_bytes <= 400) << over_bytes;
  EXPECT_EQ(tick(41, 16'000), 1600U);
  EXPECT_EQ(tick(42, 16'000), 1800U);
}

} // namespace
} // namespace crema::protocol
