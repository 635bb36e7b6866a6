// Scripts that find their keys as they run. The keys a, b, c and d are in the partitions 0 to 3, and home is partition
// 0.
#include "protocol/modes/strong/transactions/hot_keys.hpp"
#include "tests/protocol/modes/strong/transactions/sharded_bucket.hpp"
#include "tests/support/seed_count.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::strong::undeclared_keys_test {
namespace {

using step = transaction_message::kind;

const std::string a = sharded_bucket::key_at(0), b = sharded_bucket::key_at(1), c = sharded_bucket::key_at(2),
                  d = sharded_bucket::key_at(3);

request eval(const std::string& script, const arguments& keys = {}) {
  arguments args{"eval", script, std::to_string(keys.size())};
  args.insert(args.end(), keys.begin(), keys.end());
  return {{std::move(args)}, false, {}};
}

// Each of these scripts returns its place in the serial order first.
request count_hit(const std::string& user) {
  return eval("return {redis.call('incr', 'turn'), redis.call('incr', KEYS[1])}", {user});
}
request add_job() {
  return eval("local id = redis.call('incr', 'turn') redis.call('set', 'job:' .. id, 'job:' .. id .. ':lock') "
              "return {id, redis.call('lpush', KEYS[1], id), redis.call('rpush', KEYS[2], string.rep('.', 100))}",
              {b, c});
}
request take_job() {
  return eval("local turn, id = redis.call('incr', 'turn'), redis.call('rpop', KEYS[1]) "
              "return {turn, id and redis.call('incrby', redis.call('get', 'job:' .. id), id), "
              "redis.call('rpush', KEYS[2], string.rep('.', 100))}",
              {b, c});
}

class UndeclaredKeys : public testing::Test, public sharded_bucket {
protected:
  uint64_t rounds_of(request what) {
    rounds = 0;
    run(std::move(what));
    return rounds;
  }
  void fill(const std::string& key, const std::string& element) {
    arguments args{"rpush", key};
    args.resize(1000, element);
    run(std::move(args), partition_of(key, partitions));
  }
};

TEST(UndeclaredKeysOfManyHomes, ScriptsGetTheRepliesOfOneOrder) {
  const auto* chosen = std::getenv("CREMA_SEED");
  auto first = chosen != nullptr ? std::stoul(chosen) : 0;
  for (auto seed = first; seed < first + seed_count(30); ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    std::mt19937 random{static_cast<uint32_t>(seed)};
    sharded_bucket bucket, serial;
    std::map<uint64_t, request> sent;
    std::map<std::pair<uint64_t, partition_id>, bool> is_slow; // Nothing is resent, so messages keep their order.
    bucket.holds = [&](const transaction_message& m) {
      return is_slow.try_emplace({bucket.rounds, m.receiver()}, random() % 3 == 0).first->second;
    };
    for (int burst = 0; burst < 25; ++burst) {
      for (auto count = random() % 6; count > 0; --count) {
        auto dice = random() % 3;
        auto what = dice == 0 ? count_hit("user:" + std::to_string(random() % 9)) : dice == 1 ? add_job() : take_job();
        sent[bucket.send(what, random() % 4 == 0 ? random() % sharded_bucket::partitions : 0)] = what;
      }
      bucket.settle();
      is_slow.clear();
    }
    bucket.holds = nullptr;
    bucket.settle();
    std::map<int64_t, uint64_t> order;
    for (const auto& x : sent)
      order[bucket.replies.at(x.first).items.at(0).number] = x.first;
    ASSERT_EQ(order.size(), sent.size());
    for (auto [turn, number] : order)
      ASSERT_EQ(bucket.replies.at(number), serial.run(sent[number])) << turn;
    for (auto& part : bucket.parts)
      ASSERT_EQ(part.audit().fault, "");
  }
}

TEST_F(UndeclaredKeys, ScriptsOfOneMillisecondGetDifferentTimes) {
  for (const auto& counter : {a, b}) { // Within home, and across partitions.
    run({"del", a});
    for (int i = 0; i < 20; ++i)
      send(eval("redis.call('incr', KEYS[2]) return redis.call('sadd', KEYS[1], table.concat(redis.call('time')))",
                {a, counter + "n"}));
    settle();
    EXPECT_EQ(run({"scard", a}), reply::integer(20));
  }
}

TEST_F(UndeclaredKeys, AScriptThatContendsForOneIsReportedAndThenGrouped) {
  auto count_together = [this](auto home_of) {
    hints.clear();
    for (partition_id user = 0; user < 12; ++user)
      send(count_hit(key_at(home_of(user), std::to_string(user))), home_of(user));
    settle();
    return count_if(hints, [](const auto& x) { return x.second == hot_keys::undeclared; });
  };
  run(count_hit(b), 1);
  EXPECT_EQ(hints.at(1), 0U);
  EXPECT_GE(count_together([](partition_id user) { return user % partitions; }), 6);
  auto home = (partition_of("turn", partitions) + 1) % partitions;
  parts.at(home).x.take_tally();
  EXPECT_EQ(count_together([home](partition_id) { return home; }), 12);
  EXPECT_EQ(parts.at(home).x.take_tally().grouped, 10U);
}

TEST_F(UndeclaredKeys, AGroupWithADeclaredHotKeyIsToldThatOne) {
  for (int i = 0; i < 6; ++i)
    send(eval("redis.call('incr', KEYS[1]) return redis.call('incr', 'beside')", {b}));
  settle();
  EXPECT_EQ(hints.at(6), hash_of_key(b));
}

TEST(RunPace, ARunThatIsRepeatedInSlicesDoesNotEndTheGuessingOfValues) {
  run_pace pace;
  pace.on_failed_guess();
  for (size_t reads = 1; reads < 10'000; reads *= 8) {
    for (int tries = 0; tries < 2; ++tries) {
      pace.begin_run(1);
      pace.on_read(reads);
    }
    pace.end_run();
  }
  EXPECT_TRUE(pace.guesses_values());
  pace.end_run();
  EXPECT_FALSE(pace.guesses_values()) << "this run has not doubled the reads";
}

TEST(ContendedScripts, AScriptIsForgottenWhenItsAnswersLackTheReport) {
  contended_scripts scripts;
  auto script = writing_script_of(count_hit(a));
  scripts.on_run(script, true);
  EXPECT_TRUE(scripts.has(writing_script_of(count_hit(b))));
  EXPECT_FALSE(scripts.has(writing_script_of(add_job())));
  for (int i = 0; i < 4; ++i)
    scripts.on_run(script, false);
  EXPECT_TRUE(scripts.empty());
}

TEST_F(UndeclaredKeys, ADryRunSavesTheRoundTripsForKeysAndPages) {
  auto declared = rounds_of({{{"mset", b + "x", "1", c + "x", "1"}}, false, {}});
  fill(c, "element");
  EXPECT_GT(rounds_of(add_job()), declared);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(rounds_of(add_job()), declared);
    EXPECT_EQ(rounds_of(take_job()), declared);
  }
}

TEST_F(UndeclaredKeys, ADryRunCoversAllMembersOfAGroupThatSetsExpiries) {
  auto lock_next = eval("return redis.call('set', 'lock:' .. redis.call('incr', KEYS[1]), 1, 'px', 1000)", {b});
  run(lock_next);
  std::map<attempt_id, std::set<uint64_t>> rounds_with_locks;
  holds = [&](const transaction_message& m) {
    if (m.what == step::lock)
      rounds_with_locks[m.attempt].insert(rounds);
    return false;
  };
  for (int i = 0; i < 5; ++i)
    send(lock_next);
  settle();
  EXPECT_EQ(rounds_with_locks.size(), 2U);
  for (const auto& x : rounds_with_locks)
    EXPECT_EQ(x.second.size(), 1U);
}

TEST_F(UndeclaredKeys, AStaleValueMisleadsOnlyOneTry) {
  auto follow = eval("return redis.call('incr', redis.call('get', KEYS[1]) or KEYS[1] .. '!')", {b});
  run({"set", b, d}, 1);
  run(follow);
  run({"set", b, c}, 1);
  constexpr auto self = lone_primary::self;
  parts[3].x.on_ring({parts[3].x.roles(), {self}, {self}, self, false, 2}, parts[3].now);
  EXPECT_EQ(run(follow), reply::integer(1)) << "no run has used the key in the read-only partition";
}

TEST_F(UndeclaredKeys, APrefetchedPageOfARenamedListIsNotUsed) {
  auto last = eval("return redis.call('lindex', redis.call('get', KEYS[1]) or KEYS[1], -1)", {c});
  fill(b, "old");
  run({"set", c, b}, 2);
  EXPECT_EQ(run(last).text, "old");
  run({"rename", b, b + "2"}, 1);
  run({"set", c, b + "2"}, 2);
  holds = [](const transaction_message& m) { return m.what == step::lock && m.sequence > 1; };
  auto number = send(last);
  settle();
  run({"lset", b + "2", "-1", "new"}, 1);
  holds = nullptr;
  settle();
  EXPECT_EQ(replies.at(number).text, "new");
}

TEST_F(UndeclaredKeys, OthersRunBesideASuspendedScriptUnlessTheyWriteItsKeys) {
  run(eval("for i = 1, 100 do redis.call('set', 'link:' .. i, i + 1) end"));
  uint64_t writer = 0;
  on_suspension = [&] {
    primary_of(0).on_long_request({1, 2}, {}, parts[0].now);
    EXPECT_EQ(run({"incr", a + "local"}).number, 1);
    EXPECT_EQ(run(eval("return redis.call('incr', KEYS[2])", {a, b})).number, 1);
    writer = send({{{"incr", a}}, false, {}});
    settle();
    EXPECT_EQ(replies.count(writer), 0U);
  };
  run(eval("local n, old = 1, redis.call('get', KEYS[1]) "
           "for i = 1, 100 do n = redis.call('get', 'link:' .. n) or error() end "
           "return redis.call('set', KEYS[1], (old or 0) + n)",
           {a}));
  EXPECT_EQ(replies.at(writer).number, 102);
}

TEST_F(UndeclaredKeys, APartitionWhoseDeclaredKeysStayUnusedLogsNothing) {
  std::set<partition_id> prepared;
  holds = [&prepared](const transaction_message& m) {
    if (m.what == step::prepare)
      prepared.insert(m.participant);
    return false;
  };
  run(eval("redis.call('get', KEYS[2]) return redis.call('incr', KEYS[1])", {b, c, d}));
  EXPECT_EQ(prepared, (std::set<partition_id>{1, 2}));
  EXPECT_EQ(run({"incr", d}, 3).number, 1);
}

} // namespace
} // namespace crema::protocol::strong::undeclared_keys_test
