// Two partitions of three replicas each. The keys b and c are at home, and a and d at the other partition.
#include "protocol/modes/strong/page_audit.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong {
namespace {

class TwoPhaseCommit : public testing::Test {
protected:
  using step = transaction_message::kind;
  static constexpr node_id first = three_replicas::a, second = three_replicas::b, third = three_replicas::c;

  TwoPhaseCommit() {
    for (partition_id p = 0; p < 2; ++p) {
      for (auto node : {first, second, third}) {
        auto& settings = parts.at(p)[node].settings();
        settings.partition = p;
        settings.partitions = 2;
        settings.has_key = [p](const std::string& key) { return partition_of(key, 2) == p; };
      }
      parts.at(p).name(first, {first, second, third});
    }
    other.ask({"set", "a", "old"});
  }

  static primary& leader_of(three_replicas& x) { return *x[x.down.count(first) > 0 ? second : first].leading(); }
  static void fail_over(three_replicas& x) {
    x.down = {first};
    x.name(second, {second, third});
  }
  static bool is_entry(const three_replicas::message& m) { return m.what.what == log_message::kind::entries; }
  static size_t records_of(three_replicas& x) { return x[third].copy().transactions().by_name().size(); }

  void deliver(const transaction_message& m) {
    leader_of(parts.at(m.receiver())).on_transaction(transaction_in(to_log_message(m)).value(), now);
  }
  /// No time passes.
  void exchange() {
    for (int round = 0; round < 8; ++round)
      for (auto& x : parts) {
        x.pass({});
        for (const auto& m : leader_of(x).take_transactions(now))
          if (!lost.contains(sent.emplace_back(m).what))
            deliver(m);
      }
  }
  void pass_seconds(int seconds, const std::function<void()>& before_tick = {}) {
    constexpr std::chrono::milliseconds tick{250};
    for (int i = 0; i < 4 * seconds; ++i) {
      if (before_tick)
        before_tick();
      now += tick;
      for (auto& x : parts) {
        x.wall.ms += tick.count();
        x.pass(tick);
      }
      exchange();
    }
  }
  std::string run(arguments command) {
    auto told = home.ask(std::move(command));
    exchange();
    return told == "no answer" ? last_answer(home) : told;
  }
  std::string write_both() { return run({"mset", "b", "new", "a", "new"}); }
  static std::string last_answer(three_replicas& x) { return x.answer_to(x.last_request); }
  bool was_sent(step what) const {
    return std::any_of(sent.begin(), sent.end(), [what](const auto& m) { return m.what == what; });
  }
  /// Ends the losses, and expects that nothing stays locked or recorded.
  void settle() {
    lost.clear();
    pass_seconds(4);
    for (auto& x : parts) {
      lock_counts locks;
      leader_of(x).locks().count(locks, now);
      EXPECT_EQ(locks.holders + locks.waiters + records_of(x), 0U);
      auto audit = audit_pages(x.keys_of(third));
      EXPECT_EQ(audit.fault, "");
      EXPECT_TRUE(audit.counts == x[third].counts());
    }
  }

  std::array<three_replicas, 2> parts{three_replicas{}, three_replicas{}};
  three_replicas &home = parts[0], &other = parts[1];
  lease_instant now{std::chrono::seconds{100}};
  std::set<step> lost;
  transaction_outbox sent;
};

TEST_F(TwoPhaseCommit, AWriteTakesSixMessagesAndNoTimer) {
  EXPECT_EQ(write_both(), "OK");
  EXPECT_EQ(sent.size(), 6U);
  EXPECT_EQ(other.ask({"get", "a"}), "new");
  settle();
}

TEST_F(TwoPhaseCommit, EachLostMessageIsRepeated) {
  for (auto what : {step::lock, step::granted, step::prepare, step::vote, step::commit, step::resolved}) {
    auto value = std::to_string(static_cast<int>(what));
    lost = {what};
    run({"mset", "b", value, "a", value});
    settle();
    EXPECT_EQ(home.ask({"get", "b"}) + other.ask({"get", "a"}), value + value);
  }
}

TEST_F(TwoPhaseCommit, LateCopiesOfMessagesChangeNothing) {
  write_both();
  other.ask({"set", "a", "later"});
  for (const auto& m : std::exchange(sent, {})) {
    deliver(m);
    exchange();
  }
  settle();
  EXPECT_EQ(other.ask({"get", "a"}), "later");
}

TEST_F(TwoPhaseCommit, TheVoteAndTheDecisionWaitForTheirCommits) {
  home.holds_back = other.holds_back = is_entry;
  write_both();
  EXPECT_FALSE(was_sent(step::vote));
  other.release();
  exchange();
  EXPECT_TRUE(was_sent(step::vote));
  EXPECT_FALSE(was_sent(step::commit));
  home.release();
  exchange();
  EXPECT_EQ(last_answer(home), "OK");
  EXPECT_FALSE(was_sent(step::resolved));
}

TEST_F(TwoPhaseCommit, AReadIsNotConfirmedBeforeItsValueIsCommitted) {
  other.holds_back = is_entry;
  other.ask({"set", "d", "1"});
  EXPECT_EQ(run({"exists", "b", "d"}), "no answer");
  other.release();
  exchange();
  EXPECT_EQ(last_answer(home), "1");
}

TEST_F(TwoPhaseCommit, NobodyReadsAPreparedKeyAlsoAfterBothPrimariesHaveFailed) {
  lost = {step::commit};
  EXPECT_EQ(write_both(), "OK");
  auto backup_serves = [&](const std::string& key) {
    request_budget budget;
    auto& backup = other[third];
    return backup.follower_read({{{"get", key}}, false, {}}, backup.copy().last(), other.wall, budget).has_value();
  };
  EXPECT_FALSE(backup_serves("a"));
  EXPECT_TRUE(backup_serves("d"));
  fail_over(home);
  fail_over(other);
  pass_seconds(3);
  EXPECT_EQ(other.ask({"get", "d"}), "nil");
  EXPECT_EQ(other.ask(internal::page("")), "no answer");
  EXPECT_EQ(other.ask({"get", "a"}), "no answer");
  EXPECT_EQ(leader_of(other).locks().wait_of(request_id{1, other.last_request}, now).silent, partition_id{0});
  settle();
  EXPECT_EQ(last_answer(other), "new");
  EXPECT_TRUE(backup_serves("a"));
}

TEST_F(TwoPhaseCommit, ALostDecisionAbortsOnceTheNewTermHasASyncedEntry) {
  home.loses = is_entry;
  EXPECT_EQ(write_both(), "no answer");
  EXPECT_EQ(records_of(other), 1U);
  fail_over(home);
  home.holds_back = std::exchange(home.loses, home.holds_back);
  pass_seconds(1);
  EXPECT_TRUE(leader_of(home).serves());
  EXPECT_FALSE(was_sent(step::abort));
  home.holds_back = home.loses;
  home.release();
  settle();
  EXPECT_EQ(home.ask({"get", "b"}) + other.ask({"get", "a"}), "nilold");
}

TEST_F(TwoPhaseCommit, ADecisionOnOneDiskWaitsForASecondCopy) {
  home.min_in_sync = 2;
  home.down = {second, third};
  write_both();
  home.name(first, {first});
  pass_seconds(1);
  EXPECT_FALSE(was_sent(step::commit));
  home.down.clear();
  home.name(first, {first});
  pass_seconds(3);
  home.name(first, {first, second, third});
  settle();
  EXPECT_EQ(other.ask({"get", "a"}), "new");
}

TEST_F(TwoPhaseCommit, GrantsAreConfirmedOnlyUnderALease) {
  lost = {step::confirm};
  run({"exists", "b", "a"});
  other.hold_leases(false);
  deliver(sent.back());
  exchange();
  EXPECT_FALSE(was_sent(step::vote));
  other.hold_leases(true);
  exchange();
  EXPECT_EQ(last_answer(home), "1");
}

TEST_F(TwoPhaseCommit, ADeposedHomeSaysNothingAboutLaterAttempts) {
  deliver({step::ask, {0, home[first].roles().term + 1, 1}, 1});
  exchange();
  EXPECT_TRUE(sent.empty());
}

TEST_F(TwoPhaseCommit, ADeposedParticipantDoesNotKeepACallFromItsSuccessor) {
  lost = {step::vote};
  write_both();
  auto ask = sent.back(); // Its disk hangs, so it cannot store the ring that deposes it.
  ask.what = step::ask;
  ask.silent = ask.participant;
  fail_over(other);
  lost.clear();
  pass_seconds(2, [&] { deliver(ask); });
  EXPECT_EQ(last_answer(home), "OK");
  settle();
}

TEST_F(TwoPhaseCommit, AnAttemptWhoseLocksHaveTimedOutStartsAgain) {
  lost = {step::prepare, step::running};
  run({"msetnx", "b", "new", "d", "new"});
  EXPECT_EQ(other.ask({"set", "d", "first"}), "no answer");
  pass_seconds(3);
  EXPECT_EQ(last_answer(other), "OK");
  settle();
  EXPECT_EQ(last_answer(home), "0");
}

TEST_F(TwoPhaseCommit, AnAttemptHoldsNoLocksWhileAPartitionIsUnavailable) {
  lost = {step::lock};
  EXPECT_EQ(write_both(), "no answer");
  pass_seconds(1);
  EXPECT_EQ(home.ask({"set", "b", "meanwhile"}), "OK");
  settle();
  EXPECT_EQ(home.ask({"get", "b"}) + other.ask({"get", "a"}), "newnew");
}

TEST_F(TwoPhaseCommit, UncontendedLocksOutlastABusyHome) {
  lost = {step::prepare, step::running};
  write_both();
  pass_seconds(3);
  settle();
  EXPECT_EQ(last_answer(home), "OK");
  EXPECT_FALSE(was_sent(step::restart));
}

TEST_F(TwoPhaseCommit, OppositeRequestsBothEndWithoutATimer) {
  other.ask({"mset", "a", "other", "b", "other"});
  EXPECT_EQ(write_both(), "OK");
  exchange();
  EXPECT_EQ(last_answer(other), "OK");
  EXPECT_EQ(home.ask({"get", "b"}), other.ask({"get", "a"}));
}

TEST_F(TwoPhaseCommit, ALockedKeyNeitherExpiresNorIsEvictedOrFlushed) {
  other.ask({"pexpire", "a", "100"});
  other.ask({"set", "d", "1"});
  lost = {step::prepare};
  write_both();
  other[first].settings().budget.bytes = 1;
  other[first].settings().budget.policy = eviction_policy::allkeys_random;
  pass_seconds(1);
  EXPECT_EQ(other.ask({"get", "a"}), "no answer");
  EXPECT_EQ(other.ask(internal::clear()), "no answer");
  EXPECT_EQ(other.keys_of(third).count("a"), 1U);
  EXPECT_EQ(other.keys_of(third).count("d"), 0U);
  settle();
  EXPECT_EQ(last_answer(home), "OK");
  EXPECT_EQ(other.keys_of(third).count("a"), 0U);
}

TEST_F(TwoPhaseCommit, ACommitRecordSurvivesAFlushAndReachesAReturningReplica) {
  home.down = {third};
  home.name(first, {first, second});
  pass_seconds(1);
  for (int i = 0; i < 60; ++i)
    home.ask({"set", "{b}" + std::to_string(i), "1"});
  lost = {step::commit};
  EXPECT_EQ(write_both(), "OK");
  home.ask(internal::clear());
  exchange();
  EXPECT_NE(home[first].copy().last_purge(), position{});
  home.down.clear();
  pass_seconds(3);
  EXPECT_EQ(records_of(home), 1U);
  settle();
  EXPECT_EQ(other.ask({"get", "a"}), "new");
}

TEST_F(TwoPhaseCommit, AParticipantWithTooFewCopiesRefuses) {
  other.min_in_sync = 2;
  other.name(first, {first});
  pass_seconds(1);
  EXPECT_EQ(write_both(), "refused: in partition 1, too few owners are in sync for a write: 1, and min_in_sync is 2");
  EXPECT_EQ(other.ask({"get", "a"}), "old");
}

TEST_F(TwoPhaseCommit, APipelineThatReadsAPartitionWithTooFewCopiesIsHandedBackAtOnce) {
  other.min_in_sync = 2;
  other.name(first, {first});
  pass_seconds(1);
  home.submit({{{"set", "b", "new"}, {"get", "a"}, {"set", "c", "new"}}, true, {}, true});
  exchange();
  EXPECT_EQ(last_answer(home), "nil"); // A refusal would be sent again until the deadline.
  EXPECT_EQ(home.ask({"exists", "b", "c"}), "0");
}

TEST(TransactionRecords, AStoredPrepareHidesItsKeysUntilItsRemovalIsWrittenAndNeedsASync) {
  memory_log_store store;
  auto name = transaction_record_name(0);
  store.put({name, page_record(std::nullopt, {1, 1}, encode_transaction_record({{1, 2, 3}, false, {{"k"}}}, "x"))});
  transaction_records records;
  records.load(store);
  records.on_sync();
  EXPECT_TRUE(records.needs_sync());
  records.on_disk();
  EXPECT_FALSE(records.needs_sync());
  records.on_put({name, {}});
  EXPECT_TRUE(records.needs_sync());
  EXPECT_TRUE(records.is_prepared("k"));
  records.on_written();
  EXPECT_FALSE(records.is_prepared("k"));
}

TEST(TransactionMessage, AGrantCarriesItsTime) {
  transaction_message grant{transaction_message::kind::granted, {1, 2, 3}};
  grant.expired_until_ms = 1'700'000'000'000;
  EXPECT_EQ(transaction_in(to_log_message(grant)).value().expired_until_ms, grant.expired_until_ms);
}

TEST(TransactionMessage, ATruncatedHeaderDoesNotDecode) {
  auto carrier = to_log_message({transaction_message::kind::lock, {1, 2, 3}, 4, 5, {6, 7}, {8, {9, 10}}, {{"k"}}});
  EXPECT_EQ(to_log_message(transaction_in(carrier).value()).keys, carrier.keys);
  while (!carrier.keys[0].empty()) {
    carrier.keys[0].pop_back();
    EXPECT_FALSE(transaction_in(carrier));
  }
}

} // namespace
} // namespace crema::protocol::strong
