// Shared and upgraded locks, and withdrawals. The keys a, b, c and d are in the partitions 0 to 3.
#include "tests/protocol/modes/strong/transactions/sharded_bucket.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::lock_modes_test {
namespace {

using step = transaction_message::kind;

class LockModes : public testing::Test, public sharded_bucket {
protected:
  void TearDown() override {
    release();
    for (partition_id at = 0; at < partitions; ++at)
      EXPECT_EQ(locks_at(at).holders + primary_of(at).driver().attempts(), 0U) << at;
  }

  lock_counts locks_at(partition_id at) {
    lock_counts sum;
    primary_of(at).locks().count(sum, {});
    return sum;
  }
  void hold(step what) {
    holds = [what](const transaction_message& m) { return m.what == what; };
  }
  void release() {
    holds = nullptr;
    busy.reset();
    settle();
  }
  uint64_t begin(std::vector<arguments> all, partition_id home = 0) {
    auto number = send({std::move(all), true, {}}, home);
    settle();
    return number;
  }
  bool ends(const arguments& command, partition_id home) { return replies.contains(begin({command}, home)); }
  static arguments script_on(const std::string& key) {
    return {"eval", "return redis.call('incr', ARGV[1])", "0", key};
  }
  request pop(uint64_t client, uint64_t order = wait_ticket::newcomer) const {
    return decode_request(encode_wait_order({wait_order::kind::attempt, {order, 1, client}}, {"blpop", a, b, "0"}))
        .value();
  }
  void make_busy(partition_id at) {
    busy = at;
    primary_of(at).on_long_request({}, {}, parts.at(at).now);
    parts.at(at).x.on_time(parts.at(at).now, {});
    settle();
  }

  const std::string a = key_at(0), b = key_at(1), c = key_at(2), d = key_at(3);
};

TEST_F(LockModes, WritersShareAKeyThatTheyOnlyReadAlsoAfterAFailover) {
  hold(step::vote);
  begin({{"get", b}, {"set", a, "1"}});
  begin({{"eval", "redis.call('get', KEYS[1]) redis.call('set', KEYS[2], 1)", "2", b, c}}, 2);
  EXPECT_EQ(locks_at(1).prepared, 2U);
  EXPECT_FALSE(parts[1].x.copy().transactions().is_prepared(b));
  parts[1].lead();
  EXPECT_TRUE(ends({"get", b}, 1));
  EXPECT_FALSE(ends({"set", b, "1"}, 1));
}

TEST_F(LockModes, AnUpgradeTakesNoRoundTripAndHidesTheKey) {
  hold(step::commit);
  EXPECT_TRUE(ends(script_on(b), 0));
  EXPECT_EQ(rounds, 4U);
  EXPECT_FALSE(ends({"get", b}, 1));
}

TEST_F(LockModes, AWriterWhoseUpgradeFailsGoesBeforeLaterReaders) {
  for (partition_id at = 0; at < 2; ++at) { // At home, and at a participant.
    auto key = key_at(at);
    hold(step::confirm);
    auto earlier = begin({{"get", key}}, 2);
    auto writer = begin({{"get", c}, script_on(key)});
    auto later = begin({{"get", key}}, 3);
    EXPECT_EQ(replies.count(writer), 0U);
    release();
    EXPECT_EQ(replies.at(earlier).items.at(0).text, "");
    EXPECT_EQ(replies.at(later).items.at(0).text, "1");
  }
}

TEST_F(LockModes, ReadersStillShareAKeyWhoseUpgradeHasFailed) {
  hold(step::confirm);
  begin({{"get", a}}, 2);
  begin({{"get", c}, script_on(a)});
  release();
  hold(step::vote);
  begin({{"get", a}, {"set", b + "1", "1"}});
  begin({{"get", a}, {"set", b + "2", "1"}});
  EXPECT_EQ(locks_at(1).prepared, 2U);
}

TEST_F(LockModes, IdleWorkersOfDifferentHomesRegisterSideBySide) {
  hold(step::confirm);
  send(pop(1), 2);
  send(pop(2), 3);
  settle();
  EXPECT_EQ(locks_at(1).holders, 2U);
  EXPECT_EQ(locks_at(0).waiters + locks_at(1).waiters, 0U);
}

TEST_F(LockModes, ANewWorkerLeavesAnOfferedJobToTheOlderOne) {
  auto order = wait_registration::from_reply(run(pop(1))).value().order;
  begin({{"rpush", b, "job"}}, 1);
  auto newcomer = send(pop(2));
  settle();
  EXPECT_EQ(replies.count(newcomer), 0U);
  EXPECT_EQ(run(pop(1, order)).items.at(0).items.at(1).text, "job");
  run(decode_request(encode_wait_order({wait_order::kind::cancel, {0, 1, 9}, {}, {1}})).value(), 1);
  EXPECT_TRUE(wait_registration::from_reply(replies.at(newcomer)));
}

TEST_F(LockModes, ARequestHoldsNothingWhileAParticipantIsBusy) {
  make_busy(1);
  auto count = begin({{"dbsize"}});
  EXPECT_TRUE(ends({"mset", c, "1", d, "1"}, 2));
  EXPECT_EQ(replies.count(count), 0U);
  release();
  EXPECT_EQ(replies.at(count).items.at(0).number, 2);
}

TEST_F(LockModes, APreparedAttemptWithdrawsFromABusyHomeOrParticipantAndRunsOnce) {
  for (partition_id at = 0; at < 2; ++at) {
    holds = [](const transaction_message& m) { return m.what == step::prepare && m.participant == 1; };
    auto write = begin({{"incr", b}, {"incr", c}});
    EXPECT_EQ(locks_at(2).prepared, 1U);
    holds = nullptr;
    make_busy(at);
    EXPECT_TRUE(ends({"set", c, "10"}, 2));
    release();
    EXPECT_EQ(replies.at(write), reply::array_of(reply::integer(at + 1), reply::integer(11)));
  }
}

TEST(LockSet, AnOlderReleaseReadsUpgradableKeysAsExclusive) {
  lock_set locks{{"w"}, false, false, {"r", "s"}};
  std::string bytes;
  byte_writer out{bytes};
  write_locks(out, locks);
  auto read = [&bytes] {
    byte_reader in{bytes};
    return read_locks(in);
  };
  EXPECT_EQ(read().keys, locks.keys);
  EXPECT_EQ(read().upgradable, locks.upgradable);
  bytes[0] &= 3; // The flags that it knows.
  EXPECT_EQ(read().keys, (arguments{"r", "s", "r", "w"}));
  EXPECT_FALSE(read().shared);
}

TEST(ContendedWrites, AKeyIsForgottenWhenItIsOnlyRead) {
  contended_writes keys;
  keys.add("k");
  for (int i = 0; i < 10; ++i)
    keys.on_use("k", i % 2 == 0);
  EXPECT_TRUE(keys.has("k"));
  for (int i = 0; i < 3; ++i)
    keys.on_use("k", false);
  EXPECT_FALSE(keys.has("k"));
}

} // namespace
} // namespace crema::protocol::strong::lock_modes_test
