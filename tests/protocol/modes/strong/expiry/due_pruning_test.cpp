#include "tests/protocol/modes/strong/lone_primary.hpp"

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

} // namespace

} // namespace crema::protocol::strong
