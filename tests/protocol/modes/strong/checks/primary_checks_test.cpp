// Copies, backups and scrubs of replicas that have silently lost records.
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::primary_checks_test {

constexpr auto a = three_replicas::a, b = three_replicas::b, c = three_replicas::c;
using nodes = std::set<node_id>;

/// `a` leads. There are more keys than one step of a recount or a scrub reads.
struct filled : three_replicas {
  explicit filled(const nodes& empty = {}) : three_replicas(empty) {
    (*this)[a].settings().limits.page_bytes = 2000;
    nodes in_sync{a, b, c};
    for (auto id : down = empty)
      in_sync.erase(id);
    name(a, in_sync);
    wait();
    arguments set{"MSET"};
    for (int i = 0; i < 1200; ++i)
      set.insert(set.end(), {"k" + std::to_string(i), "v"});
    EXPECT_EQ(ask(set), "OK");
  }
  void wait() {
    for (int i = 0; i < 100; ++i)
      pass(std::chrono::milliseconds{100});
  }
  void lose(node_id id, const std::string& name) { store_of(id).put({name, {}}); }
  void bring_back(const nodes& in_sync) {
    down.clear();
    name(a, in_sync);
    wait();
  }
  /// Agrees to whatever the primaries propose.
  void settle() {
    for (int i = 0; i < 5; ++i) {
      auto next = wanted_roles();
      name(next.primary, next.in_sync);
      wait();
    }
  }
  comparison scrub() {
    comparison found;
    for (int i = 0; i < 20 && !found.last; ++i) {
      compare(std::string{found.to}, [&found](const comparison& x) { found = x; });
      wait();
    }
    EXPECT_TRUE(found.last);
    return found;
  }
  void expect_all_hold(const std::map<std::string, std::string>& records) {
    EXPECT_EQ(wanted_in_sync(), (nodes{a, b, c}));
    for (auto id : {a, b, c})
      EXPECT_TRUE(keys_of(id) == records) << to_index(id);
  }
  /// The error of the last of two pages, or an empty text.
  std::string back_up(const arguments& meanwhile = {"GET", "k1"}) {
    auto id = ask({"kv.snapshot", "open"});
    auto middle = std::next(keys_of(wanted_roles().primary).begin(), 999)->first;
    for (int copies = 0; copies < 2; ++copies)
      EXPECT_EQ(ask({"kv.snapshot", "list", id, "", "1000"}), "");
    ask(meanwhile);
    return ask({"kv.snapshot", "list", id, middle, "1000"});
  }
};

TEST(CheckedCopy, APrimaryThatLacksAnyKindOfRecordGivesWayAndIsRefilled) {
  for (size_t from_end : {1U, 2U, 100U}) { // The page filter, a page and a key.
    filled x{{c}};
    arguments push{"RPUSH", "list"};
    push.resize(200, std::string(200, 'e'));
    x.ask(push);
    auto all = x.keys_of(b);
    auto lost = std::prev(all.end(), static_cast<ptrdiff_t>(from_end))->first;
    ASSERT_EQ(is_page_name(lost), from_end < 100);
    x.lose(a, lost);
    x.bring_back({a, b});
    EXPECT_FALSE(x[c].copy().whole());
    EXPECT_EQ(x.wanted_in_sync(), nodes{b});
    x.settle();
    x.expect_all_hold(all);
  }
}

TEST(CheckedCopy, ACatchUpFromTheLogRemovesNoKeyThatThePrimaryHasLost) {
  filled x;
  x.down = {c};
  x.name(a, {a, b});
  x.wait();
  ASSERT_EQ(x.ask({"SET", "k7", "new"}), "OK");
  auto stale = x.keys_of(c), all = x.keys_of(b);
  x.lose(a, "k7");
  x.bring_back({a, b});
  EXPECT_TRUE(x.keys_of(c) == stale);
  x.settle();
  x.expect_all_hold(all);
}

TEST(CheckedCopy, TheSuccessorCorrectsWhatADamagedPrimaryHasMiscounted) {
  filled x{{c}};
  x.lose(a, "k7");
  x.lose(a, "k8");
  ASSERT_EQ(x.ask({"SET", "k7", "new"}), "OK");
  ASSERT_EQ(x.ask({"DBSIZE"}), "1201");
  auto all = x.keys_of(b);
  x.bring_back({a, b});
  x.settle();
  x.expect_all_hold(all);
  EXPECT_EQ(x.ask({"DBSIZE"}), "1200");
}

TEST(CheckedCopy, AShortPrimaryThatIsAloneKeepsItsDataAndStopsSendingIt) {
  filled x{{b, c}};
  x.lose(a, "k7");
  x.bring_back({a});
  x.loses = [](const auto& m) {
    EXPECT_NE(m.what.what, log_message::kind::states);
    return false;
  };
  x.settle();
  EXPECT_EQ(x.wanted_in_sync(), nodes{a});
  EXPECT_EQ(x.ask({"GET", "k8"}), "v");
}

TEST(CheckedCopy, ASalvagedPrimaryIsCopiedOnceNoOwnerIsAway) {
  filled x{{b, c}};
  x.lose(a, x.keys_of(a).begin()->first);
  auto records = x.keys_of(a);
  x[a].settings().is_salvaged = true;
  x.down = {c};
  x.name(a, {a});
  x.wait();
  EXPECT_EQ(x.wanted_in_sync(), nodes{a});
  x.bring_back({a});
  x.settle();
  x.expect_all_hold(records);
}

TEST(CheckedCopy, WrongCountsDoNotKeepANewOwnerOut) {
  filled x{{c}};
  x[a].leading()->correct_counts({5, 0, 500});
  x.bring_back({a, b});
  x.settle();
  x.expect_all_hold(x.keys_of(b));
  EXPECT_EQ(x.ask({"DBSIZE"}), "1200");
}

TEST(CheckedCopy, ARestartedReceiverKnowsHowMuchItHasReceived) {
  for (uint64_t logged_keys : {2U, 3U}) {
    memory_log_store store;
    log_message lead, page;
    page.what = log_message::kind::states;
    page.at.emplace();
    page.range = key_range{"", "a", false};
    page.states = {{"a", encode_entry({"v"}, 1, {1, 1})}};
    attach_counts(page, {logged_keys});
    log_copy first{store, "", false, {}};
    first.place_in(lead);
    ASSERT_TRUE(first.take_states(page));
    log_copy second{store, store.saved(), false, {}};
    second.place_in(lead);
    page.at.reset();
    page.range = key_range{"a", "b", true};
    page.states.front().key = "b";
    EXPECT_EQ(second.take_states(page), logged_keys == 2);
    EXPECT_EQ(second.whole(), logged_keys == 2);
  }
}

TEST(CheckedScrub, TwoShortReplicasDoNotOutvoteTheIntactOne) {
  for (const auto& damaged : {nodes{a, b}, nodes{b, c}}) {
    filled x;
    auto all = x.keys_of(a);
    for (auto id : damaged)
      x.lose(id, "k999");
    EXPECT_EQ(x.scrub().wrong, damaged);
    x.settle();
    x.expect_all_hold(all);
  }
}

TEST(CheckedScrub, ReplicasThatAllAgreeKeepTheirDataAndCorrectTheCounts) {
  for (const auto& older : {nodes{}, nodes{b, c}}) {
    filled x;
    x.old_releases = older;
    x[a].leading()->correct_counts({5, 0, 500});
    x.wait();
    auto found = x.scrub();
    EXPECT_TRUE(found.wrong.empty() && !found.undecided);
    EXPECT_EQ(x.ask({"DBSIZE"}), "1200");
    EXPECT_EQ(x.back_up(), "");
  }
}

TEST(CheckedScrub, TheCountsStayWhileAnOwnerIsAway) {
  filled x;
  x.down = {c};
  x.name(a, {a, b});
  x.lose(a, "k7");
  x.lose(b, "k7");
  EXPECT_TRUE(x.scrub().undecided);
  x.bring_back({a, b});
  x.settle();
  EXPECT_EQ(x.scrub().wrong, (nodes{a, b}));
}

TEST(CheckedScrub, BackupsOfAnOlderReleaseAreJudgedByTheirRanges) {
  filled x;
  x.old_releases = {b, c};
  x.lose(c, "k7");
  EXPECT_EQ(x.scrub().wrong, nodes{c});
}

TEST(CheckedBackup, AShortListFailsAndASoundReplicaTakesOver) {
  filled x;
  x.lose(a, "k7");
  EXPECT_NE(x.back_up().find("it lists 1199 of the 1200 keys"), std::string::npos);
  x.settle();
  EXPECT_NE(x.wanted_roles().primary, a);
  EXPECT_EQ(x.back_up(), "");
}

TEST(CheckedBackup, ExpiredKeysWritesAndFlushesRaiseNoAlarm) {
  filled x;
  x.ask({"PEXPIRE", "k999", "5"});
  x.wall.ms += 10;
  EXPECT_EQ(x.back_up({"SET", "z", "v"}), "");
  EXPECT_EQ(x.back_up({"FLUSHDB"}), "");
}

} // namespace crema::protocol::strong::primary_checks_test
