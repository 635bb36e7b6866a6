#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::strong::running_counts_test {
namespace {

arguments any_write(std::mt19937& random) {
  auto key = std::to_string(random() % 8),
       text = std::string(1 + random() % 90, static_cast<char>('a' + random() % 26));
  std::vector<arguments> all{{"SET", key, text},
                             {"SET", key, text, "PX", "30"},
                             {"DEL", key},
                             {"APPEND", key, text},
                             {"RPUSH", "l" + key, text, text, text, text},
                             {"LTRIM", "l" + key, "3", "-1"},
                             {"PEXPIRE", "l" + key, "50"},
                             {"RENAME", "l" + key, key},
                             {"PERSIST", key}};
  return all[random() % all.size()];
}

TEST(RunningCounts, EqualARecountAfterEveryEntry) {
  for (unsigned seed = 1; seed <= 20; ++seed) {
    small_limits limits{seed};
    std::mt19937 random{seed};
    lone_primary p;
    for (int i = 0; i < 200; ++i, ++p.now_ms) {
      p.store.is_cold = random() % 4 == 0;
      p.send({{any_write(random)}, false, {}});
      p.send(
          {{any_write(random), i % 50 == 49 ? arguments{"FLUSHDB"} : any_write(random), any_write(random)}, true, {}});
      p.tick();
      if (i % 30 == 0)
        p.lead();
      auto audit = p.audit();
      ASSERT_EQ(audit.fault, "") << seed << " " << i;
      ASSERT_EQ(p.x.copy().counts().value_or(partition_counts{}), audit.counts) << seed << " " << i;
    }
  }
}

TEST(RunningCounts, ExistingKeysAreCountedBesideWrites) {
  lone_primary p;
  p.does_chores = false;
  for (int i = 0; i < 9000; ++i)
    p.store.put({std::to_string(i), encode_entry({"stored by an older release"}, 1, {1, 1})});
  p.lead();
  EXPECT_EQ(p.run({"kv.counts"}).what, reply::kind::nil);
  std::mt19937 random{p.now_ms};
  for (; p.x.has_chores(); p.x.do_chores(p.now_ms))
    for (int i = 0; i < 20; ++i)
      i < 15 ? void(p.run(any_write(random))) : void(p.send({{any_write(random)}, false, {}}));
  p.commit();
  p.lead();
  EXPECT_EQ(p.x.counts(), p.audit().counts);
}

TEST(RunningCounts, OutliveATrimOfTheWholeLog) {
  lone_primary p;
  p.x.settings().limits.trim_entries_min = 1;
  p.run({"SET", "a", "1"});
  p.run({"SET", "b", "1"});
  for (int i = 0; i < 5; ++i, p.now += std::chrono::minutes{1})
    p.tick();
  log_copy restarted{p.store, p.store.saved(), false, p.store.logged()};
  EXPECT_EQ(restarted.trimmed().index, 2U);
  EXPECT_EQ(restarted.counts(), p.audit().counts);
}

TEST(RunningCounts, OutliveATermThatEndsWithATrimOfTheWholeLog) {
  lone_primary p;
  p.x.settings().limits.trim_entries_min = 1;
  p.run({"SET", "a", "1"});
  for (int i = 0; i < 5 && p.x.copy().entries() > 0; ++i, p.now += std::chrono::minutes{1})
    p.x.on_time(p.now, {});
  ASSERT_EQ(p.x.copy().entries(), 0U);
  p.lead();
  p.tick();
  log_copy restarted{p.store, p.store.saved(), false, p.store.logged()};
  EXPECT_EQ(restarted.counts(), p.audit().counts);
}

TEST(ExpirySweep, RemovesMoreThanWritersAddBetweenTwoSteps) {
  lone_primary p;
  p.does_chores = false;
  constexpr uint64_t per_round = 5000;
  for (uint64_t round = 0; round < 8; ++round, p.now_ms += 10) {
    request writes{{}, true, {}};
    for (uint64_t i = 0; i < per_round; ++i)
      writes.commands.push_back({"SET", std::to_string(round * per_round + i), "v", "PX", "5"});
    p.run(writes);
    p.x.has_chores() ? p.x.do_chores(p.now_ms) : p.x.clean(p.now_ms);
    EXPECT_LE(p.x.counts().value().keys, 2 * per_round);
  }
  p.does_chores = true;
  for (int i = 0; i < 3; ++i, p.now_ms += 2000)
    p.tick();
  EXPECT_TRUE(p.store.keys().empty());
  EXPECT_EQ(p.store.due_entries(), 0U);
}

} // namespace
} // namespace crema::protocol::strong::running_counts_test
