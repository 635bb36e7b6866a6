#include "commands/convergence.hpp"
#include "protocol/convergent/slot.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "tests/protocol/convergent/command_lines.hpp"
#include "tests/protocol/convergent/three_owners.hpp"

#include <cmath>
#include <limits>
#include <random>

namespace crema::protocol::convergent::convergent_object_test {
namespace {

struct one_key : three_owners {
  explicit one_key(bool with_periods) { has_periods = with_periods; }

  std::string call(const std::string& line, const places& at = everywhere) {
    return text_of(ask(at, "k", commands_in(line)));
  }
  const std::string& stored(size_t at = 0) { return owners.at(at).objects["k"]; }
  void purge() {
    ++now_ms;
    auto intent = has_periods ? purge_intent() : plan_purge(read({0}, "k"), now_ms).value().intent;
    if (!intent.empty())
      write(everywhere, "k", intent, now_ms);
  }
};

struct ConvergentRules : testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(, ConvergentRules, testing::Bool(),
                         [](const auto& x) { return x.param ? "WithPeriods" : "InAnUpgrade"; });

/// Deltas, and stored and expanded objects, of one random history.
std::vector<std::string> random_objects(std::mt19937& random, bool with_periods) {
  static const std::vector<std::string> lines{
      "incr",    "decrby 7",  "incrbyfloat 0.1", "set 5",       "del",         "sadd a b",      "srem a",
      "sadd c",  "hset a 1",  "hincrby a 2",     "hincrby b 3", "hdel a",      "zincrby 0.3 a", "zadd 1 a",
      "pfadd x", "pexpire 3", "persist",         "set 1, incr", "zadd gt 0 a", "zadd lt 2 a"};
  one_key k{with_periods};
  std::vector<std::string> objects;
  for (int i = 0; i < 30; ++i, ++k.now_ms) {
    places at{random() % 3};
    if (random() % 2 == 0)
      at.push_back((at[0] + 1) % 3);
    k.call(lines[random() % lines.size()], at);
    for (const auto& x : {k.last_delta, k.stored(at[0]), k.read(at, "k")})
      objects.push_back(x);
  }
  return objects;
}

TEST_P(ConvergentRules, JoinIsCommutativeAssociativeAndIdempotent) {
  auto joined = [](const std::string& a, const std::string& b) { return join(a, b).value(); };
  for (uint32_t seed = 0; seed < 50; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    std::mt19937 random{seed};
    auto all = random_objects(random, GetParam());
    for (const auto& a : all) {
      const auto &b = all[random() % all.size()], &c = all[random() % all.size()];
      auto both = joined(a, b);
      ASSERT_TRUE(examine(both));
      ASSERT_EQ(both, joined(b, a));
      ASSERT_EQ(joined(both, c), joined(a, joined(b, c)));
      ASSERT_EQ(joined(a, a), a);
      ASSERT_EQ(joined(both, a), both);
    }
  }
}

TEST_P(ConvergentRules, DamagedBytesAreRefusedOrUsable) {
  std::mt19937 random{1};
  for (const auto& object : random_objects(random, GetParam())) {
    if (object.empty())
      continue;
    EXPECT_FALSE(examine(object.substr(0, object.size() - 1)));
    for (int i = 0; i < 20; ++i) {
      auto damaged = object;
      damaged[1 + random() % (damaged.size() - 1)] = static_cast<char>(random());
      auto is_usable = join(object, damaged) && visible(damaged, 0) && plan_remove(damaged, UINT64_MAX);
      EXPECT_TRUE(is_usable || !examine(damaged));
    }
  }
}

TEST_P(ConvergentRules, ConcurrentCommandsConverge) {
  const std::array<const char*, 5> cases[] = {
      // Before, at one owner, later at another, the read after healing, and its reply.
      {"del", "set a", "set b", "get", "b"},
      {"del", "hset a 1 b 1", "hset b 2 c 2", "hmget a b c", "1 2 2"},
      {"del", "zadd 1 a 5 b", "zadd 0 b", "zrange 0 -1 withscores", "b 0 a 1"},
      {"del", "geoadd 13 52 a", "geoadd 2 48 b", "zcard", "2"},
      {"del", "sadd 1", "sadd 2", "smembers", "1 2"},
      {"sadd 1 2", "sadd 1", "srem 1 2", "smembers", "1"},
      {"hset a 1 b 1", "hset a 2", "del", "hgetall", "a 2"},
      {"zadd 1 a 2 b 9 z", "zadd 2 c", "zremrangebyscore 0 5", "zrange 0 -1", "c z"},
      {"set 10", "incrby 5", "decr", "get", "14"},
      {"del", "incrbyfloat 0.5", "incr", "get", "1.5"},
      {"hset a 1", "hincrby a 2", "hincrbyfloat a 0.25", "hget a", "3.25"},
      {"zadd 1 a", "zincrby 2 a", "zadd incr 4 a", "zscore a", "7"},
      {"zadd 1 a", "zincrby inf a", "zincrby 4 a", "zscore a", "inf"},
      {"incrby 10", "incr", "del", "get", "1"},
      {"zincrby 1e30 a", "zincrby -1e30 a, zincrby 1 a", "zincrby 0 a", "zscore a", "1"},
      {"incrby 10", "incr", "getset 0", "get", "1"},
      {"incrby 10", "incr", "getdel", "get", "1"},
      {"hset a 1 b 1 2 2", "hset a 2", "hgetdel fields 2 a b", "hgetall", "a 2 2 2"},
      {"incrby 10", "incr", "set 5", "get", "6"},
      {"incrby 10", "incr", "set text", "get", "text"},
      {"del", "incrby 9223372036854775807", "incr", "get", "9223372036854775807"},
      {"pfadd a", "pfadd b", "pfadd c", "pfcount", "3"},
      {"pfadd a", "pfadd b", "del", "pfcount", GetParam() ? "1" : "2"},
      {"sadd a", "expire 100", "expire 10", "ttl", "10"},
      {"sadd a", "expire 100", "persist", "ttl", "-1"},
      {"sadd a", "expire 100", "expire 5 xx", "ttl", "100"},
      {"set a", "expire 100", "set b", "ttl", "-1"},
      {"del", "sadd a", "hset a 1", "type", "hash"},
      {"del", "set 0, incr", "set 0, incr, incr", "get", "3"}};
  for (const auto& [before, first, second, asked, wanted] : cases) {
    SCOPED_TRACE(std::string{first} + " beside " + second);
    one_key k{GetParam()};
    k.call(before);
    k.call(first, {0});
    k.call(second, {1});
    k.heal();
    EXPECT_EQ(k.call(asked, {2}), wanted);
    k.call("del");
    k.purge();
    k.heal();
    EXPECT_EQ(k.stored(), "");
  }
}

TEST_P(ConvergentRules, ARemovalAlsoCoversCellsThatItDidNotRead) {
  for (const auto* between : {"sadd a", "srem a"}) {
    one_key k{GetParam()};
    k.call("sadd a b");
    k.call(between, {0});
    k.call("srem a", {0});
    k.owners[1].objects["k"] = join(k.stored(1), k.last_delta).value();
    EXPECT_EQ(k.call("smembers", {1}), "b");
  }
}

TEST_P(ConvergentRules, ARemovalRepeatsTheNewestResetsThatItRead) {
  for (const auto* removal : {"del", "hdel a"}) {
    one_key k{GetParam()};
    k.call("hincrby a 1, hset b 1");
    k.call(removal, {0});
    k.call(removal, {0, 1});
    EXPECT_EQ(k.call("hexists a", {1, 2}), "0");
    for (int i = 0; i < 20; ++i) {
      k.call("hincrby a 1");
      k.call(removal);
    }
    EXPECT_LT(k.last_delta.size(), 100U);
  }
}

TEST_P(ConvergentRules, ARemovalRepeatsAllResetsThatAReplicaLacks) {
  for (const auto& counted_at : {everywhere, places{0, 2}}) {
    one_key k{GetParam()};
    for (int i = 0; i < 100; ++i)
      k.call("zincrby 1 " + std::to_string(i), counted_at);
    k.call("del", {0});
    k.call("del", {0, 1});
    EXPECT_EQ(k.call("zcard", {1, 2}), "0");
  }
}

TEST_P(ConvergentRules, WritesSendFewBytesBesideAFallback) {
  one_key k{GetParam()};
  k.call("sadd" + numbers(2000), {0});
  for (int i = 0; i < 100; ++i) {
    k.sent_bytes = 0;
    EXPECT_EQ(k.call("sadd new" + std::to_string(i) + ", scard", {0, 1}), "1 " + std::to_string(2001 + i));
    EXPECT_LT(k.sent_bytes, 1500U);
  }
  k.call("sadd other", {1});
  EXPECT_EQ(k.call("scard", {0, 1}), "2101");
}

TEST_P(ConvergentRules, AWriteRemovesWhatIsHidden) {
  one_key k{GetParam()};
  k.call("incr", {0});
  k.call("sadd a, expire 100", {1});
  k.call("srem a");
  EXPECT_EQ(k.call("exists"), "0");
  k.call("hincrby a 5");
  EXPECT_EQ(k.call("ttl"), "-1");
  k.call("pexpire 10");
  k.now_ms += 10;
  k.call("hincrby a 1");
  EXPECT_EQ(k.call("hget a, ttl"), "1 -1");
}

TEST_P(ConvergentRules, AnExpiryHidesWhatItSawButNoLaterWrite) {
  one_key k{GetParam()};
  k.call("sadd early");
  k.now_ms -= 100; // The time of another node.
  k.call("pexpire 10", {0});
  k.now_ms += 200;
  k.call("sadd late", {1});
  k.heal();
  EXPECT_EQ(k.call("smembers, ttl"), "late -1");
  k.purge();
  EXPECT_EQ(k.call("smembers"), "late");
  EXPECT_EQ(writes_of(k.stored()).size(), 1U);
}

TEST_P(ConvergentRules, ADeadlineInThePastRemovesALargeKey) {
  one_key k{GetParam()};
  k.call("hincrby n 1, hset" + numbers(200));
  EXPECT_EQ(k.call("expire -1, hlen"), "1 0");
  EXPECT_EQ(k.call("exists"), "0");
  k.purge();
  k.heal();
  EXPECT_EQ(k.stored(), "");
}

TEST(ConvergentObject, ResetRunsAndThoseOfEarlierVnodesAreNotContinued) {
  one_key k{true};
  k.call("incr");
  k.call("del");
  EXPECT_EQ(digest(k.stored()), 0U);
  EXPECT_EQ(strip(k.stored(), {}, k.time - 1), k.stored());
  k.call("incr");
  EXPECT_EQ(upkeep_of(k.stored()).reset, 2U);
  k.first_counter = 4;
  k.call("incr");
  EXPECT_EQ(writes_of(k.stored()).size(), 2U);
}

TEST_P(ConvergentRules, HashesKeepTheOrderOfInsertion) {
  one_key k{GetParam()};
  for (const auto* line : {"hset z 1 y 1 x 1", "hincrby a 1", "hset z 2", "hdel y, hset y 2"})
    k.call(line);
  EXPECT_EQ(k.call("hkeys"), "z x a y");
}

TEST_P(ConvergentRules, CountersAndSetsStaySmall) {
  one_key counter{GetParam()}, set{GetParam()};
  set.call("sadd stays");
  auto fresh = set.stored();
  for (size_t i = 0; i < 1000; ++i) {
    counter.call("incr", {i % 3, (i + 1) % 3, (i + 2) % 3});
    set.call("sadd " + std::to_string(i));
    set.call("srem " + std::to_string(i));
  }
  EXPECT_EQ(counter.call("get"), "1000");
  EXPECT_LT(counter.stored().size(), 100U);
  EXPECT_EQ(set.stored(), fresh);
}

TEST_P(ConvergentRules, WritesSendFewBytesEvenIfOwnersDiffer) {
  one_key k{GetParam()};
  k.call("hset" + numbers(2000));
  k.call("hset other 1", {0});
  for (const auto* line : {"hset a 1", "hincrby 2 1", "hdel 4", "hincrby b 1, expire 100", "hset other 2", "del"}) {
    k.sent_bytes = 0;
    k.call(line, {0, 1});
    EXPECT_LT(k.sent_bytes, 700U) << line;
  }
  EXPECT_EQ(k.call("exists"), "0");
}

TEST(ConvergentObject, GrowthIsLimitedButJoinsAreNot) {
  one_key k{false};
  EXPECT_EQ(k.call("zadd" + numbers(2 * commands::convergent_max_in_upgrade.members - 2)), "16383");
  EXPECT_EQ(k.call("zadd 1 a", {0}), "1");
  EXPECT_EQ(k.call("zadd 1 b", {1}), "1");
  EXPECT_EQ(k.call("zadd 2 a, zadd 1 c", {0}), commands::convergent_max_in_upgrade.refusal());
  EXPECT_EQ(k.call("zincrby 1 a, zcard", {0, 1}), "2 16385");
  EXPECT_EQ(k.call("zremrangebyrank 1 -1", {0, 1}), "16384");
  k.call("del");
  auto large = "hset a " + std::string(commands::convergent_max_in_upgrade.bytes, 'x');
  EXPECT_EQ(k.call(large), commands::convergent_max_in_upgrade.refusal());
  EXPECT_EQ(k.call("del, " + large), "0 1");
}

TEST(ConvergentObject, ALongTransactionIsRefusedAsAWhole) {
  one_key k{true};
  EXPECT_EQ(k.call("sadd a, srandmember -1000000, srandmember -1000000").substr(0, 6), "TOOBIG");
  EXPECT_EQ(k.stored(), "");
}

TEST(ExactSum, LosesNothing) {
  using limits = std::numeric_limits<long double>;
  const long double values[] = {0, 0.1L, -1, 2147483648.0L, -1e300L, limits::max(), limits::denorm_min()};
  for (auto a : values)
    for (auto b : values) {
      auto sum = exact_sum::of_float(a);
      sum += exact_sum::of_float(b);
      std::string bytes;
      byte_writer out{bytes};
      sum.encode(out);
      byte_reader in{bytes};
      EXPECT_EQ((exact_sum::decode(in) -= exact_sum::of_float(a)).to_float(), b);
      EXPECT_TRUE(in.finished());
    }
  for (auto x : {INT64_MIN, INT64_MAX}) {
    auto sum = exact_sum::of_integer(x);
    EXPECT_EQ((sum += exact_sum::of_integer(x)).to_integer(), x);
    EXPECT_EQ(sum -= exact_sum::of_integer(x), exact_sum::of_integer(x));
  }
}

} // namespace
} // namespace crema::protocol::convergent::convergent_object_test
