#include "tests/protocol/modes/strong/lone_primary.hpp"
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong {

namespace {

struct DuePruning : testing::Test, lone_primary {
  static constexpr size_t slack = 2000; // The stale due entries that a partition of a sharded bucket may keep.

  DuePruning() {
    x.settings().has_key = [](const std::string&) { return true; };
  }

  /// Inserts each key as the command's first argument.
  void on_keys(size_t count, const arguments& command) {
    request all;
    for (size_t i = 0; i < count; ++i) {
      auto args = command;
      args.insert(args.begin() + 1, std::to_string(i));
      all.commands.push_back(args);
    }
    run(all);
  }

  void expect_refreshes_leave_little(const arguments& refresh) {
    for (auto round = 0; round < 50; ++round, ++now_ms) {
      on_keys(100, refresh);
      ASSERT_LE(store.due_entries(), slack + 300);
    }
    EXPECT_EQ(x.counts().value().keys, 100U);
    now_ms += 2'000'000;
    tick();
    EXPECT_EQ(x.counts().value().keys, 0U) << "the sweep finds every key";
  }
};

TEST_F(DuePruning, RefreshedKeysKeepTheirLastDeadline) { expect_refreshes_leave_little({"set", "x", "ex", "1000"}); }

TEST_F(DuePruning, RefreshedFieldsKeepTheirLastDeadline) {
  on_keys(100, {"hset", "f", "x"});
  expect_refreshes_leave_little({"hexpire", "1000", "fields", "1", "f"});
}

TEST_F(DuePruning, DeletedAndPermanentKeysLeaveNoEntries) {
  for (const auto* name : {"del", "persist"}) {
    on_keys(slack, {"set", "x", "ex", "1000"});
    on_keys(slack, {name});
    EXPECT_EQ(store.due_entries(), 0U) << name;
  }
}

TEST_F(DuePruning, EntriesFromBeforeTheStartGoWithoutFurtherWrites) {
  for (size_t i = 0; i < 2 * slack; ++i)
    store.add_due(2 * now_ms + i, "0");
  on_keys(1, {"set", "x", "ex", "1000"});
  for (auto i = 0; i < 20; ++i)
    tick();
  EXPECT_EQ(store.due_entries(), 1U);
}

/// The first page of the catch-up has the entry that created the keys, and the keys with their later deadlines.
TEST(DuePruningOfABackup, DoesNotJudgeKeysByTheCountsOfAnOlderEntry) {
  constexpr size_t keys = DuePruning::slack + 100;
  three_replicas all;
  auto [a, b, c] = std::tuple{three_replicas::a, three_replicas::b, three_replicas::c};
  all.down = {c};
  all.name(a, {a, b});
  all[c].settings().has_key = [](const std::string&) { return true; };
  arguments create{"MSET"};
  for (size_t i = 0; i < keys; ++i)
    create.insert(create.end(), {std::to_string(i), "x"});
  ASSERT_EQ(all.ask(create), "OK");
  for (size_t i = 0; i < keys; ++i)
    ASSERT_EQ(all.ask({"EXPIRE", std::to_string(i), "1000"}), "1");
  all.down.clear();
  all.holds_back = [c = c](const three_replicas::message& x) { return x.to == c; };
  auto had_older_counts = false;
  for (auto step = 0; step < 100 && !all.wanted_in_sync().contains(c); ++step) {
    all.pass(std::chrono::seconds{1});
    all.release();
    const auto& copy = all[c].copy();
    if (copy.counts() && copy.counts()->expiring == 0 && all.store_of(c).due_entries() == keys) {
      had_older_counts = true;
      EXPECT_FALSE(all[c].counts()) << "INFO and eviction do not use them either";
    }
    ASSERT_FALSE(copy.deadlines().prunes_from);
    ASSERT_EQ(copy.deadlines().uncounted, 0U);
  }
  EXPECT_TRUE(had_older_counts);
  EXPECT_EQ(all[c].counts().value().expiring, keys);
}

} // namespace

} // namespace crema::protocol::strong
