#include "protocol/modes/strong/transactions/lock_table.hpp"

#include <gtest/gtest.h>

#include <array>
#include <random>

namespace crema::protocol::strong {
namespace {

class LockTable : public testing::Test {
protected:
  static lock_table::owner aged(uint64_t age) { return {{age}, {0, 1, age}}; }
  static lock_table::owner local_aged(uint64_t age) { return {{age}}; }

  /// "+1-2": the owner of age 1 gets its locks, and that of age 2 yields.
  std::string verdicts() {
    std::string all;
    for (const auto& x : table.take_verdicts())
      all += (x.is_granted ? "+" : "-") + std::to_string(x.to.age.arrived_ms);
    return all;
  }
  std::string ask(const lock_table::owner& who, const lock_set& locks, bool holds_nothing = false) {
    table.request(who, locks, holds_nothing);
    return verdicts();
  }
  std::string release(const lock_table::owner& who) {
    table.release(who);
    return verdicts();
  }

  const lock_set write_k{{"k"}}, read_k{{"k"}, false, true}, write_all{{}, true}, read_all{{}, true, true};
  lock_table table;
};

TEST_F(LockTable, ReadersShareALockUntilAnOlderWriterWaits) {
  EXPECT_EQ(ask(aged(2), read_k), "+2");
  EXPECT_EQ(ask(aged(3), read_all), "+3");
  EXPECT_EQ(ask(aged(1), write_k), "");
  EXPECT_EQ(ask(aged(4), read_k), "-4");
  EXPECT_EQ(release(aged(2)), "");
  EXPECT_EQ(release(aged(3)), "+1");
}

TEST_F(LockTable, AWaiterYieldsWhenAnOlderOneOvertakesIt) {
  ask(aged(3), write_k);
  EXPECT_EQ(ask(aged(2), write_k), "");
  EXPECT_EQ(ask(aged(1), write_all), "-2");
}

TEST_F(LockTable, AYoungerAttemptWaitsIfItHoldsNothingOrTheHolderIsPrepared) {
  ask(aged(1), write_k);
  EXPECT_EQ(ask(aged(2), write_k), "-2");
  EXPECT_EQ(ask(aged(3), write_k, true), "");
  EXPECT_EQ(table.prepare(aged(1), {"k"}).keys, write_k.keys);
  EXPECT_EQ(ask(aged(2), write_k), "");
  EXPECT_EQ(release(aged(1)), "+2");
  EXPECT_EQ(release(aged(2)), "+3");
}

TEST_F(LockTable, LocalWritesWaitForAnyLockAndReadsOnlyForPreparedOnes) {
  ask(aged(1), read_k);
  EXPECT_THROW(table.check_write("k"), lock_conflict);
  EXPECT_THROW(table.check_write_all(), lock_conflict);
  EXPECT_NO_THROW(table.check_write("other"));
  EXPECT_EQ(ask(aged(1), write_k), "+1");
  EXPECT_NO_THROW(table.check_read("k"));
  table.prepare(aged(1), {"k"});
  EXPECT_THROW(table.check_read("k"), lock_conflict);
  EXPECT_THROW(table.check_read_all(), lock_conflict);
}

TEST_F(LockTable, AnUpgradeGivesWayToOtherHoldersAndToAnOlderReader) {
  ask(aged(3), {{"other"}, false, false, {"k"}});
  EXPECT_EQ(ask(aged(4), read_k), "+4");
  EXPECT_EQ(table.upgrade(aged(3), {"k", "other"}), write_k.keys);
  release(aged(4));
  EXPECT_EQ(ask(aged(1), read_all), "");
  EXPECT_TRUE(table.waits_for(aged(1), aged(3)));
  EXPECT_EQ(table.upgrade(aged(3), {"k"}), write_k.keys);
  release(aged(1));
  EXPECT_EQ(ask(aged(2), write_k), "");
  EXPECT_TRUE(table.upgrade(aged(3), {"k"}).empty());
  table.prepare(aged(3), {"k"});
  EXPECT_EQ(ask(aged(5), {{"other"}, false, true}), "+5");
}

TEST_F(LockTable, ALocalRequestKeepsItsPlaceUntilItHasRun) {
  ask(aged(1), write_k);
  EXPECT_EQ(ask(local_aged(2), write_k, true), "");
  EXPECT_EQ(ask(aged(3), write_k, true), "");
  EXPECT_EQ(release(aged(1)), "+2");
  EXPECT_NO_THROW(table.check_write("k"));
  EXPECT_EQ(release(local_aged(2)), "+3");
}

TEST_F(LockTable, AWaiterLearnsWhichHolderIsAtTheHeadOfItsLine) {
  ask(aged(2), write_k);
  ask(aged(1), write_all);
  EXPECT_EQ(ask(aged(3), {{"other"}}, true), "");
  EXPECT_EQ(table.blockers_of(aged(3)), std::vector{aged(2).attempt});
  EXPECT_EQ(table.waiters(), 2U);
}

TEST_F(LockTable, ManyLocksAreFreedInSteps) {
  auto many = write_k;
  for (int i = 0; i < 10'000; ++i)
    many.keys.push_back(std::to_string(i));
  ask(aged(1), many);
  EXPECT_EQ(release(aged(1)), "");
  EXPECT_EQ(ask(aged(2), write_k), "");
  EXPECT_TRUE(table.blockers_of(aged(2)).empty());
  std::string later;
  while (table.has_verdicts())
    later += verdicts();
  EXPECT_EQ(later, "+2");
  release(aged(2));
  EXPECT_TRUE(table.empty());
}

TEST_F(LockTable, RandomAttemptsNeverConflictAndAllEnd) {
  auto conflict = [](const lock_set& a, const lock_set& b) {
    return !(a.shared && b.shared) && (a.whole_partition || b.whole_partition || a.keys == b.keys);
  };
  struct plan {
    std::array<lock_set, 3> locks;
    size_t held = 0;
    bool waits = false;
  };
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random{seed};
    std::map<uint64_t, plan> open;
    for (uint64_t age = 1; age <= 6; ++age)
      for (auto& x : open[age].locks)
        x = {{std::to_string(random() % 4)}, random() % 8 == 0, random() % 2 == 0};
    for (int steps = 0; steps < 5000 && !open.empty(); ++steps) {
      auto next = open.find(1 + random() % 6);
      if (next == open.end() || std::exchange(next->second.waits, true))
        continue;
      if (const auto& x = next->second; x.held < x.locks.size())
        table.request(aged(next->first), x.locks.at(x.held), x.held == 0);
      else
        table.release(aged(open.extract(next).key()));
      for (const auto& verdict : table.take_verdicts()) {
        auto& x = open.at(verdict.to.age.arrived_ms);
        for (const auto& [age, other] : open)
          for (size_t i = 0; verdict.is_granted && &other != &x && i < other.held; ++i)
            ASSERT_FALSE(conflict(x.locks.at(x.held), other.locks.at(i))) << "seed " << seed;
        x.held = verdict.is_granted ? x.held + 1 : 0;
        x.waits = false;
      }
    }
    ASSERT_TRUE(open.empty() && table.empty()) << "seed " << seed;
  }
}

} // namespace
} // namespace crema::protocol::strong
