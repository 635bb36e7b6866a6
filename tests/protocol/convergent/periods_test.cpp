// The promises of rules E1 to E7 (docs/internals/convergent.md), one story each.
#include "tests/protocol/convergent/vnode_cluster.hpp"

namespace crema::protocol::convergent::periods_test {
namespace {

void pass_windows(vnode_cluster& c, int count, const places& at) {
  for (int i = 0; i < count; ++i, c.now_ms += 3)
    c.call("hincrby window 1, pexpire 3", at);
}

TEST(ExpiryPeriods, RenewedContentSurvivesAWriteThatMissedTheRenewal) {
  const std::array<std::string, 4> cases[] = {
      // The content, the write at the stale owner, the read after healing, and its reply.
      {"hset milk 1", "hset salt 2", "hmget milk salt", "1 2"},
      {"hset milk 1 salt 2", "hdel salt", "hgetall", "milk 1"},
      {"hset milk 1", "hdel salt, hset salt 2, hdel salt, hincrby n 3", "hmget milk n", "1 3"},
      {"hset" + numbers(400), "hset salt 2", "hlen", "201"},
      {"incrby 5", "incr", "get", "6"},
      {"pfadd a b", "pfadd c", "pfcount", "3"},
      {"zadd 1 a", "zremrangebyrank 0 -1", "zcard", "1"}};
  for (const auto& [content, write, asked, wanted] : cases)
    for (const auto& [renewal, deadline] : {std::pair{"pexpireat 2000000", "2000000"}, {"persist", "-1"}}) {
      SCOPED_TRACE(write + " missed " + renewal);
      vnode_cluster c;
      c.call(content + ", pexpire 10", {2, 0, 1});
      c.call(renewal, {0, 1});
      c.now_ms += 10;
      EXPECT_EQ(c.call("exists", {2}), "0");
      c.call(write, {2});
      c.settle();
      EXPECT_EQ(c.call(asked, {2}), wanted);
      EXPECT_EQ(c.call("pexpiretime", {2}), deadline);
    }
}

TEST(ExpiryPeriods, TheFirstAndTheLastEndedPeriodCanStillBeRenewed) {
  for (auto is_first : {true, false}) {
    vnode_cluster c;
    pass_windows(c, is_first ? 0 : 9, everywhere);
    c.call("hset milk 1, hincrby n 2, pexpire 10", {2, 0, 1});
    c.call("expire 100", {0, 1});
    c.now_ms += 10;
    pass_windows(c, is_first ? 9 : 0, {2});
    c.call("hset salt 3", {2});
    c.call("expire 100", {0, 1});
    c.settle();
    EXPECT_EQ(c.call("hmget milk n salt"), "1 2 3") << is_first;
  }
}

TEST(ExpiryPeriods, AWriteBesideARemovalKeepsItsExpiry) {
  for (const auto* write : {"incr", "hset a 1", "pfadd a"})
    for (const auto& expiring : {everywhere, places{0, 1}}) {
      SCOPED_TRACE(write);
      vnode_cluster c;
      c.call(write);
      c.call("pexpireat 1000100", expiring);
      c.call(write, {2});
      c.call("del", {0, 1});
      c.settle();
      EXPECT_EQ(c.call("pexpiretime"), "1000100");
      c.now_ms += 100;
      c.settle();
      EXPECT_TRUE(c.is_erased());
    }
}

TEST(ExpiryPeriods, AnOwnerThatLacksThePurgeGivesANewKeyNoExpiry) {
  vnode_cluster c;
  c.call("incr, expire 100");
  c.call("del");
  ASSERT_TRUE(c.purge({0}));
  for (const auto& at : {places{1, 0}, places{1, 0}, places{2, 1}, places{2, 1}})
    c.call("incr", at);
  EXPECT_EQ(c.call("get, ttl", {1, 2}), "4 -1");
  c.settle();
  EXPECT_EQ(c.call("get, ttl"), "4 -1");
}

TEST(ExpiryPeriods, AKeyThatIsCreatedAgainHasNoExpiry) {
  for (const auto* end : {"del", "hdel n", "pexpire 1", "expire -1"}) {
    vnode_cluster c;
    c.call("hincrby n 5, expire 100");
    c.call(end);
    c.call("hincrby n 1");
    EXPECT_EQ(c.call("hget n, ttl"), "1 -1") << end;
  }
}

TEST(ExpiryPeriods, ATransactionKeepsItsRemovalsBesideExpiredContent) {
  vnode_cluster c;
  c.call("hset expired 1, pexpire 1");
  c.call("hset a 1 b 5");
  c.call("hdel a b, srem x, hincrby b 1");
  EXPECT_EQ(c.call("hgetall"), "b 1");
}

TEST(ExpiryPeriods, AKeyDoesNotGrowWhileAnOwnerIsAway) {
  for (const auto* end : {"del", "hdel n", "del, hset n 0", "pexpire 2", "pexpire 50"})
    for (size_t second : {1, 3}) { // An owner, or a fallback.
      vnode_cluster c;
      c.call("hincrby n 1", {2, 0, 1});
      std::array<size_t, 2> most{};
      for (int cycle = 0; cycle < 40; ++cycle, c.now_ms += 2) {
        c.sent_bytes = 0;
        c.call("hincrby n 1", {0, second});
        c.call("hincrby n 1", {second, 0});
        c.call(end, {0, second});
        auto& bytes = most.at(cycle < 8 ? 0 : 1);
        bytes = std::max(bytes, c.sent_bytes + c.open(0).whole().size() + c.open(second).whole().size());
      }
      EXPECT_LT(most[1], most[0] * 5 / 4) << end << " with replica " << second;
    }
}

TEST(ExpiryPeriods, AQuorumSeesARemovalWhoseResetWasDroppedBefore) {
  for (const auto* removal : {"del", "hdel n"}) {
    vnode_cluster c;
    c.call("hincrby n 1, hset other 1", {0, 2});
    c.call(removal, {0});
    c.call(removal, {0, 1});
    EXPECT_EQ(c.call("hexists n", {1, 2}), "0") << removal;
  }
}

TEST(ExpiryPeriods, AFinalRunStaysUntilItsLateIncrementsHaveArrived) {
  for (size_t late : {1, 3}) { // An owner, or a fallback.
    vnode_cluster c;
    c.call("incr", {0});
    c.call("incr", {0, late});
    c.call("del", {0, late});
    c.deliver(c.history.front(), {late});
    EXPECT_EQ(c.call("exists", {late}), "0");
  }
}

TEST(ExpiryPeriods, ALateResetDoesNotBringBackADroppedRun) {
  vnode_cluster c{false};
  c.call("hset" + numbers(4000)); // Most writes of a long record are stored as merge operands.
  for (int round = 0; round < 4; ++round) {
    c.call("hincrby n 1");
    c.call("hdel n", {1});
    auto late = c.history.back();
    c.call("hincrby n 1", {0, 2});
    c.call("hdel n", {0});
    c.deliver(late, {0});
    c.repair(2, 0);
    EXPECT_EQ(c.call("hexists n", {2}), "0");
    c.heal();
  }
}

TEST(ExpiryPeriods, AnObjectOfRelease04OpensUnchanged) {
  const std::string hex =
      "40000000001a010100000000000000040500000000000000c0843d0003b4883d00000504656767733000010000000000000002020201000c"
      "000000c0843d0402000000000000000101030201ffffffff0f02000000c0843d05000005046d696c6b180101000000000000000101000000"
      "00000000c0843d0201320000050473616c74001701000000000000000303040100020306010002c0843d0600";
  std::string object;
  for (size_t i = 0; i < hex.size(); i += 2)
    object += static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16));
  EXPECT_EQ(digest(object), 4427516449437256667U);
  EXPECT_EQ(content_hash(object), 1250461931651061818U);
  EXPECT_EQ(union_of_copies({object}, [](const auto& /*hashes*/) { return size_t{0}; }), object) << "encoded again";
  vnode_cluster c;
  c.replicas[0].records["k"] = object;
  EXPECT_EQ(c.call("hgetall, pexpiretime", {0}), "milk 2 eggs 6.5 1000500");
  c.now_ms += 500;
  EXPECT_EQ(c.call("exists", {0}), "0");
}

TEST(ExpiryPeriods, AKeyFromBeforeTheUpgradeIsRenewedAndMovesToRows) {
  vnode_cluster c;
  c.uses_periods = false;
  c.call("sadd" + numbers(200) + ", pexpire 10");
  EXPECT_FALSE(c.open(0).is_large());
  c.uses_periods = true;
  c.call("pexpire 100", {0, 1});
  EXPECT_TRUE(c.open(0).is_large());
  c.now_ms += 10;
  c.call("sadd late", {2});
  c.settle();
  EXPECT_EQ(c.call("scard"), "201");
  c.now_ms += 100;
  c.settle();
  EXPECT_TRUE(c.is_erased());
}

} // namespace
} // namespace crema::protocol::convergent::periods_test
