#include "gateway/context/key_scan.hpp"

#include "dialogue.hpp"
#include "protocol/ring/slot.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::key_walk_test {
namespace {

using kind = key_scan::kind;

/// A bucket of 64 partitions that answers the rounds of a scan in reverse order.
class KeyScan : public ::testing::Test {
protected:
  static constexpr uint32_t partitions = 64;

  void fill(const std::string& prefix, size_t count) {
    for (size_t i = 0; i < count; ++i)
      keys_[i * 37 % partitions].insert(prefix + std::to_string(i));
  }
  key_scan scan_of(kind what, const std::string& pattern = "*") const {
    key_scan scan{{}, partitions, what};
    scan.pattern = pattern;
    return scan;
  }
  static key_scan sharded_scan(kind what, size_t enough = SIZE_MAX) {
    protocol::bucket bucket;
    bucket.mode = protocol::mode_named("strong").value();
    key_scan scan{bucket, partitions, what};
    scan.enough = enough;
    scan.has_crossed_partitions = [] { return true; };
    return scan;
  }
  key_page cut_for(const key_query& query) {
    key_page page;
    for (size_t at = query.partition, sum = 0; at < partitions && sum <= query.keys_max; ++at) {
      sum += at > query.partition ? keys_[at].size() : 0;
      page.keys.push_back(keys_[at].empty() ? "" : std::to_string(++opened_));
      if (!keys_[at].empty())
        snapshots_[page.keys.back()] = keys_[at];
    }
    return page;
  }
  key_page page_for(const key_query& query) {
    key_page page;
    if (query.what == key_query::kind::cut)
      return cut_for(query);
    if (query.what == key_query::kind::close) {
      snapshots_.erase(query.snapshot);
      return page;
    }
    if (!query.snapshot.empty() && !snapshots_.contains(query.snapshot)) {
      page.status = errc::behind;
      return page;
    }
    const auto& all = query.snapshot.empty() ? keys_[query.partition] : snapshots_.at(query.snapshot);
    if (query.what == key_query::kind::count) {
      page.end = query.partition != uncounted_;
      if (page.end)
        page.counts = {all.size(), 0, 0};
      return page;
    }
    auto key = all.upper_bound(query.after), end = query.until.empty() ? all.end() : all.upper_bound(query.until);
    for (; key != end && (query.keys_max == 0 || page.keys.size() < query.keys_max); ++key)
      page.keys.push_back(page.until = *key);
    page.end = key == end;
    examined_ += page.examined = page.keys.size();
    return page;
  }
  void run(key_scan& scan, const std::function<void()>& after_round = [] {}) {
    for (rounds_ = examined_ = 0; !scan.done(); ++rounds_) {
      auto queries = scan.begin_round();
      EXPECT_LE(queries.size() * queries.front().bytes_max, key_scan::round_bytes_max);
      for (auto i = queries.size(); i-- > 0;)
        EXPECT_EQ(scan.take(i, reply_of(page_for(queries[i]))), i == 0);
      after_round();
    }
  }

  std::map<size_t, std::set<std::string>> keys_;
  size_t rounds_ = 0, examined_ = 0, uncounted_ = SIZE_MAX, opened_ = 0;
  std::map<std::string, std::set<std::string>> snapshots_;
};

TEST_F(KeyScan, SeesAKeyThatMovesBetweenPartitionsOnce) {
  keys_[0] = {"token"};
  for (auto scan : {sharded_scan(kind::scan, 10), sharded_scan(kind::keys), sharded_scan(kind::count)}) {
    run(scan, [this] { std::swap(keys_[0], keys_[5]); });
    EXPECT_EQ(scan.found.size() + scan.counted, 1U);
    EXPECT_TRUE(scan.unfinished.empty() && snapshots_.empty());
  }
}

protocol::bucket whole_db() {
  protocol::bucket b;
  b.name = "db0";
  b.mode = protocol::mode_named("strong").value();
  b.in_one_partition = true;
  return b;
}

protocol::bucket successor_of_db(uint32_t shards) {
  auto b = whole_db();
  b.id = 1024;
  b.in_one_partition = false;
  b.predecessor = 0;
  b.shards = shards;
  return b;
}

TEST_F(KeyScan, BeginsAgainInTheSuccessorBehindTheKeysThatItHasHandedOut) {
  keys_[0] = {"b", "d"};
  keys_[7] = {"a", "c"};
  key_scan scan{whole_db(), partitions, kind::scan};
  ASSERT_EQ(scan.begin_round().size(), 1U);
  key_page first, moved;
  first.keys = {"a", "b"};
  first.until = "b";
  first.end = false;
  scan.take(0, reply_of(std::move(first)));
  EXPECT_EQ(scan.take_found().size(), 2U);
  ASSERT_EQ(scan.begin_round().size(), 1U);
  moved.status = errc::moved;
  scan.take(0, reply_of(std::move(moved)));
  scan.follow({successor_of_db(8)}, partitions);
  run(scan);
  EXPECT_EQ(scan.found, (std::vector<std::string>{"d", "c"}));
}

TEST_F(KeyScan, TakesACursorOfThePredecessorForTheBeginning) {
  auto former = whole_db().partition_of({}, partitions);
  auto first_partition = [former](uint32_t shards, const std::string& known_place) {
    key_scan scan{successor_of_db(shards), partitions, kind::scan};
    EXPECT_TRUE(scan.start_at(uint64_t{former} << 39 | 1));
    scan.resume({known_place, {}});
    return scan.unfinished.front().where.partition;
  };
  ASSERT_GE(former, 2U);
  EXPECT_EQ(first_partition(2, ""), 0U);
  EXPECT_EQ(first_partition(partitions, ""), 0U);
  EXPECT_EQ(first_partition(partitions, "key"), former);
}

TEST_F(KeyScan, OpensOnlyTheSnapshotsThatACallNeeds) {
  fill("k", 6400);
  for (auto [count, opened] : {std::pair{10U, 0U}, {150U, 3U}}) {
    auto scan = sharded_scan(kind::scan, count);
    run(scan);
    EXPECT_EQ(scan.found.size(), count);
    EXPECT_EQ(opened_, opened);
  }
}

TEST_F(KeyScan, BeginsAgainWhenASnapshotEndsUnlessKeysWereHandedOut) {
  fill("k", 640);
  for (auto streams : {false, true}) {
    auto scan = sharded_scan(kind::scan, 5000);
    run(scan, [&] {
      if (streams)
        scan.take_found();
      if (rounds_ == 1)
        snapshots_.clear();
    });
    EXPECT_EQ(scan.failed.has_value(), streams);
    EXPECT_EQ(scan.found.size(), streams ? 0U : 640U);
  }
}

TEST_F(KeyScan, DoesNotJoinPagesFromBeforeAndAfterTheFirstWriteAcrossPartitions) {
  for (auto streams : {false, true}) {
    keys_ = {{0, {"token"}}};
    auto scan = sharded_scan(kind::scan, 10);
    scan.has_crossed_partitions = [this] { return keys_[0].empty(); };
    auto query = scan.begin_round().at(0);
    ASSERT_TRUE(scan.take(0, reply_of(page_for(query))));
    auto given = streams ? scan.take_found().size() : 0;
    std::swap(keys_[0], keys_[5]);
    run(scan);
    EXPECT_EQ(given + scan.found.size(), 1U);
    EXPECT_EQ(scan.failed.has_value(), streams);
  }
}

TEST_F(KeyScan, EndsACutAtTheFirstKeyThatIsTooCostly) {
  keys_[0] = {std::string(60'000, 'a')};
  keys_[1] = {std::string(20'000, 'a') + "b"};
  auto scan = sharded_scan(kind::keys);
  scan.pattern = "*" + std::string(20'000, '?') + "b*";
  run(scan);
  EXPECT_TRUE(scan.is_too_costly && scan.found.empty() && snapshots_.empty());
}

TEST_F(KeyScan, TakesOrdinaryPagesIfThePrimaryKnowsNoCuts) {
  fill("k", 640);
  auto scan = sharded_scan(kind::scan, 5000);
  ASSERT_EQ(scan.begin_round().front().what, key_query::kind::cut);
  scan.take(0, reply_of({}));
  run(scan);
  EXPECT_EQ(scan.found.size(), 640U);
  EXPECT_EQ(opened_, 0U);
}

TEST_F(KeyScan, ReadsOnlyTheRangeOfAPrefixInOneRound) {
  for (const auto* prefix : {"a:", "b:", "c:"})
    fill(prefix, 1000);
  auto scan = scan_of(kind::keys, "b:*");
  run(scan);
  EXPECT_EQ(scan.found.size(), 1000U);
  EXPECT_EQ(examined_, 1000U);
  EXPECT_EQ(rounds_, 1U);
}

TEST_F(KeyScan, AsksOnlyThePartitionOfATagInTheLiteralBeginning) {
  auto asked = [this](const std::string& pattern) {
    auto scan = scan_of(kind::keys, pattern);
    scan.resume({});
    return scan.begin_round();
  };
  for (auto [pattern, key] : {std::pair{"{a}*", "{a}1"},
                              {"x{a}y{b}?", "x{a}y{b}1"},
                              {"\\{a\\}*", "{a}"},
                              {"{\\*}*", "{*}"},
                              {"}{{a}}*", "}{{a}}"},
                              {"plain", "plain"},
                              {"{}{a}", "{}{a}"}}) {
    auto queries = asked(pattern);
    ASSERT_EQ(queries.size(), 1U) << pattern;
    EXPECT_EQ(queries[0].partition, protocol::partition_of(key, partitions)) << pattern;
  }
  for (const auto* pattern : {"*{a}*", "?{a}*", "[{]a}*", "{a*}", "{a?}", "{[a]}", "{}*", "{}{a}*", "{a*", "a}*"})
    EXPECT_EQ(asked(pattern).size(), partitions) << pattern;
}

TEST_F(KeyScan, GoesOnWithATagFromTheCursorOfAnyPartition) {
  auto home = protocol::partition_of("{a}", partitions);
  keys_[home] = {"{a}1", "{a}2"};
  auto found_from = [this](uint64_t partition) {
    auto scan = scan_of(kind::scan, "{a}*");
    EXPECT_TRUE(scan.start_at(partition << 39 | 1));
    scan.resume({"{a}1", {}});
    run(scan);
    EXPECT_TRUE(scan.unfinished.empty() && rounds_ == 1);
    return scan.found.size();
  };
  EXPECT_EQ(found_from(home - 1U), 2U);
  EXPECT_EQ(found_from(home), 1U);
  EXPECT_EQ(found_from(home + 1U), 0U);
}

TEST_F(KeyScan, CutsOnlyThePartitionOfATagAndOnlyForSeveralPages) {
  fill("k", 640);
  auto& tagged = keys_[protocol::partition_of("{a}", partitions)];
  for (size_t count : {10U, 40'000U}) {
    for (size_t i = 0; i < count; ++i)
      tagged.insert("{a}" + std::to_string(i));
    auto scan = sharded_scan(kind::scan);
    scan.pattern = "{a}*";
    scan.resume({});
    run(scan);
    EXPECT_EQ(scan.found.size(), count);
    EXPECT_EQ(opened_, count == 10 ? 0U : 2U); // The cut is that of an older primary, which adds the next partition.
    EXPECT_TRUE(scan.unfinished.empty() && snapshots_.empty());
  }
}

TEST_F(KeyScan, FindsEachKeyOnceWithLittleWorkPerCall) {
  for (size_t total : {3U, 200U, 10'000U}) {
    fill("k", total);
    for (std::string pattern : {"*", "*00"}) {
      std::multiset<std::string> seen;
      for (auto rest = scan_of(kind::scan).unfinished; !rest.empty();) {
        auto scan = scan_of(kind::scan, pattern);
        scan.enough = 10;
        scan.examined_max = 100;
        ASSERT_TRUE(scan.skip_to(rest.front().where.partition));
        scan.unfinished.front().after = rest.front().after;
        run(scan);
        EXPECT_LE(scan.found.size(), 10U);
        EXPECT_LE(examined_, 600U);
        EXPECT_LE(rounds_, 5U);
        seen.insert(scan.found.begin(), scan.found.end());
        rest = scan.unfinished;
      }
      EXPECT_EQ(seen.size(), pattern == "*" ? total : (total - 1) / 100);
      EXPECT_EQ(std::adjacent_find(seen.begin(), seen.end()), seen.end());
    }
  }
}

TEST_F(KeyScan, ListsOnlyThePartitionsThatHaveNoCounts) {
  fill("k", 6400);
  uncounted_ = 7;
  auto scan = scan_of(kind::count);
  run(scan);
  EXPECT_EQ(scan.counted, 6400U);
  EXPECT_EQ(examined_, 100U);
}

TEST_F(KeyScan, DrawsFromEveryPartitionThatHasKeys) {
  keys_ = {{1, {"a"}}, {2, {"b"}}};
  std::map<std::string, int> drawn;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    auto scan = scan_of(kind::random);
    scan.shuffle(seed, std::vector<uint64_t>(partitions));
    run(scan);
    ++drawn[scan.found.at(0)];
  }
  EXPECT_NEAR(drawn["b"], 50, 20);
}

TEST(Scan, AsksItsPeersForAnUnknownCursor) {
  dialogue d;
  constexpr uint64_t cursor = uint64_t{3} << 39 | 77;
  for (std::string known : {"", "k7"}) {
    d.send({"SCAN", std::to_string(cursor)});
    auto lookup = d.port.take_question();
    EXPECT_EQ(lookup.as<peer_request>().cursor, cursor);
    if (!known.empty())
      d.env.cursors.learn({cursor, 0, known});
    lookup.from->on_reply(lookup.sequence, 0, {});
    auto page = d.port.take_question();
    EXPECT_EQ(page.as<key_query>().partition, 3);
    EXPECT_EQ(page.as<key_query>().after, known);
    EXPECT_EQ(page.as<key_query>().keys_max, 10U);
    page.from->on_reply(page.sequence, 0, error_reply(errc::no_quorum, "no owner"));
    EXPECT_EQ(d.heard(), "-NOQUORUM no owner\r\n");
  }
}

TEST(Scan, TakesItsQuorumsFromItsOptionsAndThenFromTheConnection) {
  dialogue d;
  auto levels_of = [&d](const std::vector<std::string>& command) {
    d.send(command);
    auto first = d.port.questions.front().as<key_query>();
    while (!d.port.questions.empty()) {
      auto x = d.port.take_question();
      x.from->on_reply(x.sequence, x.part, error_reply(errc::no_quorum, "no owner"));
    }
    EXPECT_EQ(d.heard(), "-NOQUORUM no owner\r\n");
    EXPECT_EQ(first.what, key_query::kind::list);
    return first.read.text() + " " + first.read_owners.text();
  };
  EXPECT_EQ(levels_of({"SCAN", "0", "R", "1"}), "1 default");
  EXPECT_EQ(d.call({"KV.QUORUM", "R", "all", "PR", "1"}), "+OK\r\n");
  EXPECT_EQ(levels_of({"SCAN", "0", "pr", "quorum"}), "all quorum");
  EXPECT_EQ(levels_of({"KEYS", "*"}), "all 1");
  EXPECT_EQ(levels_of({"DBSIZE"}), "all 1");
  EXPECT_EQ(d.call({"SCAN", "0", "R", "9"}).substr(0, 22), "-ERR R is larger than ");
  EXPECT_EQ(d.call({"KV.SCAN", "0", "R", "1"}), "-ERR syntax error\r\n");
}

TEST(Scan, TellsWhyThereIsNoPageWhenTheRoundHasEnded) {
  dialogue d;
  d.send({"KEYS", "*"});
  ASSERT_EQ(d.port.questions.size(), 16U);
  for (const auto& x : std::exchange(d.port.questions, {})) {
    EXPECT_EQ(d.heard(), "");
    x.from->on_reply(x.sequence, x.part, x.part == 5 ? error_reply(errc::no_quorum, "no owner") : reply_of({}));
  }
  EXPECT_EQ(d.heard(), "-NOQUORUM no owner\r\n");
  EXPECT_EQ(d.call({"SCAN", "x"}), "-ERR invalid cursor\r\n");
  EXPECT_EQ(d.call({"SCAN", std::to_string(uint64_t{16} << 39)}), "-ERR invalid cursor\r\n");
}

} // namespace
} // namespace crema::gateway::resp::key_walk_test
