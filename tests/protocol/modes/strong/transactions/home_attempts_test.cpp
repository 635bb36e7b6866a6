// The keys a, b, c and d are in the partitions 0 to 3. Requests go to partition 0 unless a test names another.
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "tests/commands/random_commands.hpp"
#include "tests/protocol/modes/strong/transactions/sharded_bucket.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::home_attempts_test {
namespace {

using step = transaction_message::kind;

std::string words(const reply& x) {
  auto all = x.what == reply::kind::integer ? std::to_string(x.number) : x.what == reply::kind::nil ? "nil" : x.text;
  for (const auto& item : x.items)
    all += (all.empty() ? "" : " ") + words(item);
  return all;
}

request multi(std::vector<arguments> commands) { return {std::move(commands), true, {}}; }

request blocking(uint64_t client, const arguments& command, uint64_t order = wait_ticket::newcomer) {
  return decode_request(encode_wait_order({wait_order::kind::attempt, {order, 1, client}}, command)).value();
}

class HomeAttempts : public testing::Test, public sharded_bucket {
protected:
  /// Nothing stays locked, no page is lost or leaked, and the counts are right.
  void TearDown() override {
    release();
    for (partition_id at = 0; at < partitions; ++at) {
      lock_counts locks;
      primary_of(at).locks().count(locks, {});
      EXPECT_EQ(locks.holders + locks.waiters + primary_of(at).driver().attempts(), 0U) << at;
      auto audit = parts.at(at).audit();
      EXPECT_EQ(audit.fault, "") << at;
      EXPECT_TRUE(audit.counts == parts.at(at).x.counts()) << at;
    }
  }

  std::string ask(arguments command, partition_id home = 0) { return words(run(std::move(command), home)); }
  std::string eval(const std::string& script) { return ask({"eval", script, "0"}); }
  /// Runs the request until it waits for a message of this kind.
  uint64_t stall(step before, request what) {
    holds = [before](const transaction_message& m) { return m.what == before; };
    auto number = send(std::move(what));
    settle();
    EXPECT_EQ(replies.count(number), 0U);
    return number;
  }
  void release() {
    holds = nullptr;
    settle();
  }
  void fill(const std::string& command, const std::string& key, int count) {
    arguments args{command, key};
    for (int i = 0; i < count; ++i)
      args.push_back("element-" + std::to_string(i));
    run(std::move(args), partition_of(key, partitions));
    rounds = work = sent_bytes = 0;
  }
  /// The clients of the poller that have an offer at this partition.
  std::string offers_at(partition_id at) {
    auto told = run(decode_request(encode_wait_order({wait_order::kind::poll, {0, 1, 0}})).value(), at);
    told.items.erase(told.items.begin());
    return words(told);
  }

  const std::string a = key_at(0), b = key_at(1), c = key_at(2), d = key_at(3);
};

TEST_F(HomeAttempts, RandomTransactionsGetTheRepliesOfOnePartition) {
  small_limits limits{1};
  lone_primary whole;
  commands::random_commands forms{1, whole.now_ms};
  for (int i = 0; i < 400; ++i) {
    auto what = multi({forms.next(), forms.next(), forms.next()});
    ASSERT_EQ(words(run(what, i % partitions)), words(whole.run(what))) << testing::PrintToString(what.commands);
  }
}

TEST_F(HomeAttempts, CollectionsThatMoveAndChangeKeepTheirPages) {
  lone_primary whole;
  std::mt19937 random{1};
  auto key = [&] { return key_at(random() % partitions, random() % 4 == 0 ? "2" : ""); };
  auto next = [&]() -> arguments {
    arguments push{"rpush", key()};
    for (auto count = 1 + random() % 40; count > 0; --count)
      push.push_back(std::to_string(random()));
    std::vector<arguments> forms{push,
                                 push,
                                 {"rename", key(), key()},
                                 {"copy", key(), key(), "replace"},
                                 {"lmove", key(), key(), "left", "right"},
                                 {"ltrim", key(), "10", "-5"},
                                 {"sort", key(), "store", key()},
                                 {"lrange", key(), "0", "-1"},
                                 {"del", key()},
                                 {"keys", "*"},
                                 {random() % 8 == 0 ? "flushdb" : "dbsize"}};
    return forms[random() % forms.size()];
  };
  for (uint64_t i = 0; i < 300; ++i) {
    small_limits limits{i / 30};
    auto what = multi({next(), next(), next(), next()});
    ASSERT_EQ(words(run(what, i % partitions)), words(whole.run(what))) << testing::PrintToString(what.commands);
    for (const auto& x : parts)
      ASSERT_EQ(x.audit().fault, "") << testing::PrintToString(what.commands);
  }
}

TEST_F(HomeAttempts, AReadTakesTwoRoundTripsAndLogsNothing) {
  ask({"mset", a, "1", b, "2", c, "3"});
  auto logged = parts[1].x.copy().last();
  rounds = 0;
  EXPECT_EQ(ask({"mget", a, b, c, d}), "1 2 3 nil");
  EXPECT_EQ(rounds, 4U);
  EXPECT_TRUE(parts[1].x.copy().last() == logged);
}

TEST_F(HomeAttempts, AReadWhoseLockWasLostRunsAgain) {
  auto read = stall(step::confirm, multi({{"mget", a, b}}));
  parts[1].lead();
  ask({"set", b, "new"}, 1);
  release();
  EXPECT_EQ(words(replies.at(read)), "nil new");
}

TEST_F(HomeAttempts, ARequestThatHasEndedInAnotherWayKeepsNoLocks) {
  auto ended = stall(step::confirm, multi({{"mget", a, b}}));
  auto other = stall(step::confirm, multi({{"mget", c, d}}));
  EXPECT_TRUE(primary_of(0).home().give_up_if([ended](request_id id) { return id.number == ended; }));
  EXPECT_EQ(ask({"mset", a, "1", b, "2"}), "OK");
  release();
  EXPECT_EQ(words(replies.at(other)), "nil nil");
}

TEST_F(HomeAttempts, CopiesOfARequestTakeEffectOnce) {
  auto what = multi({{"incr", a}, {"incr", b}});
  auto number = stall(step::vote, what);
  for (int copy = 0; copy < 2; ++copy) {
    send_again(number, what);
    release();
    EXPECT_EQ(words(replies.at(number)), "1 1");
  }
  EXPECT_EQ(ask({"mget", a, b}), "1 1");
}

TEST_F(HomeAttempts, AnInquiryAbortsAPreparedAttempt) {
  auto number = stall(step::vote, multi({{"mset", a, "1", b, "1"}}));
  send_again(number, decode_request(internal::inquiry()).value());
  release();
  EXPECT_EQ(replies.at(number), internal::not_run_reply());
  EXPECT_EQ(ask({"mget", a, b}), "nil nil");
}

TEST_F(HomeAttempts, ScriptsThatContendForUndeclaredKeysAllSucceed) {
  const auto* script = "return {redis.call('incr', ARGV[1]), redis.call('incr', ARGV[2])}";
  for (int i = 0; i < 20; ++i)
    send(multi({{"eval", script, "0", i % 2 == 0 ? b : c, i % 2 == 0 ? c : b}}), i % partitions);
  settle();
  EXPECT_EQ(replies.size(), 20U);
  for (const auto& [number, told] : replies)
    EXPECT_EQ(told.items.at(0).items.at(0), told.items.at(0).items.at(1));
  EXPECT_EQ(ask({"mget", b, c}), "20 20");
}

TEST_F(HomeAttempts, IndependentUndeclaredKeysAreFetchedTogether) {
  EXPECT_EQ(eval("for i = 1, 5000 do redis.call('set', 'k' .. i, i) end return 1"), "1");
  EXPECT_LT(rounds, 20U);
  EXPECT_EQ(ask({"dbsize"}), "5000");
}

TEST_F(HomeAttempts, AScriptThatFailsOnAnAbsentKeyAlsoFetchesItsKeysTogether) {
  eval(
      R"(for i = 1, 1500 do redis.call('mset', 'item:' .. i .. ':stock', 2, 'item:' .. i .. ':about', '{"price":3}') end)");
  rounds = 0;
  EXPECT_EQ(eval("local sum = 0 for i = 1, 1500 do sum = sum + redis.call('get', 'item:' .. i .. ':stock') * "
                 "cjson.decode(redis.call('get', 'item:' .. i .. ':about')).price end return sum"),
            "9000");
  EXPECT_LT(rounds, 30U);
}

TEST_F(HomeAttempts, AGuessedValueDoesNotHideAnAbsentKey) {
  eval("for i = 1, 500 do redis.call('set', 'k' .. i, 1) end redis.call('del', 'k400')");
  auto told = eval("for i = 1, 500 do redis.call('set', 'copy' .. i, redis.call('get', 'k' .. i) + 1) end");
  EXPECT_TRUE(told.contains("arithmetic")) << told;
  EXPECT_EQ(ask({"mget", "copy399", "copy400", "copy401"}), "2 nil nil");
}

TEST_F(HomeAttempts, AChainOfKeysCostsLinearWork) {
  eval("for i = 1, 1200 do redis.call('set', 'k' .. i, i + 1) end");
  auto work_for = [this](int length) {
    work = 0;
    EXPECT_EQ(
        eval("local n = 1 for i = 1, " + std::to_string(length) + " do n = redis.call('get', 'k' .. n) end return n"),
        std::to_string(length + 1));
    return work;
  };
  EXPECT_LT(work_for(1200), 8 * work_for(300));
}

TEST_F(HomeAttempts, AWrongGuessLeavesNoTrace) {
  ask({"set", b, "1"});
  EXPECT_EQ(eval("if not redis.call('get', '" + b + "') then redis.call('set', 'wrong', 1) while true do end end"),
            "nil");
  EXPECT_EQ(eval("local i = 0 while not redis.call('get', i == 0 and '" + b + "' or i) do i = i + 1 end return i"),
            "0");
  EXPECT_EQ(ask({"dbsize"}), "1");
}

TEST_F(HomeAttempts, TheRunsOfAScriptDrawTheSameRandomNumbers) {
  const auto* script = "for i = 1, 20 do redis.call('set', math.random(1e9), 1) end";
  eval(script);
  EXPECT_LE(rounds, 6U);
  eval(script);
  EXPECT_EQ(ask({"dbsize"}), "40");
}

TEST_F(HomeAttempts, ALargeCollectionIsFetchedInFewRoundsAndOnlyAsNeeded) {
  fill("rpush", b, 100'000);
  EXPECT_EQ(ask({"lindex", b, "50000"}), "element-50000");
  EXPECT_LT(sent_bytes, 50'000U);
  EXPECT_EQ(run({"lrange", b, "0", "-1"}).items.size(), 100'000U);
  EXPECT_LT(rounds, 40U);
}

TEST_F(HomeAttempts, TheCommandsOfATransactionFetchTheirPagesTogether) {
  std::vector<arguments> pops;
  for (int i = 0; i < 30; ++i)
    fill("rpush", pops.emplace_back(arguments{"lpop", b + std::to_string(i)})[1], 300);
  EXPECT_EQ(run(multi(pops)).items, std::vector(30, reply::bulk("element-0")));
  EXPECT_LE(rounds, 8U);
}

TEST_F(HomeAttempts, AScriptFetchesTheEndsOfItsQueuesTogether) {
  arguments script{"eval", "for _, key in ipairs(KEYS) do redis.call('rpoplpush', key, key) end return 1", "9"};
  for (int i = 0; i < 9; ++i)
    fill("rpush", script.emplace_back(key_at(1 + i % 3, std::to_string(i))), 1000);
  EXPECT_EQ(ask(script), "1");
  EXPECT_LE(rounds, 10U);
}

TEST_F(HomeAttempts, OverwrittenAndDeletedValuesAreNotFetched) {
  ask({"set", c, std::string(100'000, 'x')}, 2);
  fill("sadd", b, 2000);
  EXPECT_EQ(words(run(multi({{"strlen", c}, {"del", b}, {"mset", c, "small"}}))), "100000 1 OK");
  EXPECT_LT(sent_bytes, 2000U);
}

TEST_F(HomeAttempts, OnlyTheValuesThatACommandNeedsAreFetched) {
  ask({"set", c, std::string(20'000, 'x'), "px", "5000"}, 2);
  ask({"set", c + "n", "7"}, 2);
  rounds = sent_bytes = 0;
  auto told = run(multi({{"exists", c},
                         {"incr", c + "n"},
                         {"pttl", c},
                         {"eval", "return redis.call('incr', KEYS[1])", "1", b},
                         {"type", c},
                         {"set", c, "small", "xx", "keepttl"}}));
  EXPECT_EQ(words(told), "1 8 5000 1 string OK");
  EXPECT_LT(sent_bytes, 1000U);
  EXPECT_LE(rounds, 6U);
}

TEST_F(HomeAttempts, AnOmittedValueIsFetchedForACommandThatDoesNotDeclareItsKey) {
  ask({"rpush", b, c}, 1);
  for (const auto& reader : {arguments{"eval", "return redis.call('get', ARGV[1])", "0", c},
                             arguments{"sort", b, "by", "nosort", "get", "*"}, arguments{"set", c, "x", "get"}}) {
    ask({"set", c, "value"}, 2);
    EXPECT_EQ(words(run(multi({{"strlen", c}, {"del", d}, reader}))), "5 0 value");
  }
}

TEST_F(HomeAttempts, ManyValuesInOnePartitionLeaveAnotherOmitted) {
  arguments mget{"mget"};
  for (int i = 0; i < 300; ++i)
    ask({"set", mget.emplace_back(c + std::to_string(i)), "v"}, 2);
  ask({"set", c, std::string(20'000, 'x')}, 2);
  sent_bytes = 0;
  auto told = run(multi({{"exists", c}, mget, {"incr", b}}));
  EXPECT_EQ(told.items.at(1).items, std::vector(300, reply::bulk("v")));
  EXPECT_LT(sent_bytes, 10'000U);
}

TEST_F(HomeAttempts, AnOlderMemberGetsNoMixedQuery) {
  formats[stored_format::amendments].support = commands::collection_support::refused;
  holds = [](const transaction_message& m) {
    if (auto query = m.what == step::lock ? decode_record_query(m.data.get()) : std::nullopt) {
      EXPECT_EQ(query->whole_keys, m.participant == 1 ? std::optional<uint8_t>{0} : std::nullopt);
    }
    return false;
  };
  EXPECT_EQ(words(run(multi({{"exists", b, c}, {"incr", c + "n"}}))), "0 1");
}

TEST_F(HomeAttempts, WhatAnAttemptFindsExpiredStaysExpiredUnderASlowerClock) {
  run(multi({{"set", b, "1", "px", "50"}, {"hset", c, "f", "1", "g", "2"}, {"hpexpire", c, "50", "fields", "1", "f"}}));
  parts[0].now_ms += 100;
  EXPECT_EQ(words(run(multi({{"get", b}, {"hkeys", c}}))), "nil g");
  EXPECT_EQ(ask({"get", b}, 1), "nil");
  EXPECT_EQ(ask({"hkeys", c}, 2), "g");
}

TEST_F(HomeAttempts, AFetchedKeyDoesNotExpireBeforeItsAttemptEnds) {
  ask({"set", b, "1", "px", "50"});
  auto persist = stall(step::granted, multi({{"keys", "*"}, {"persist", b}}));
  for (auto& x : parts) {
    x.now_ms += 100;
    x.x.clean(x.now_ms);
  }
  auto read = send(multi({{"get", b}}), 1);
  settle();
  EXPECT_EQ(replies.count(read), 0U);
  release();
  EXPECT_EQ(words(replies.at(persist)), b + " 1");
  EXPECT_EQ(words(replies.at(read)), "1");
}

TEST_F(HomeAttempts, KeysWithOneDeadlineExpireTogether) {
  arguments undeclared{"eval", "return {redis.call('get', KEYS[1]), redis.call('get', ARGV[1])}", "1", a, b};
  for (const auto& command : {arguments{"mget", a, b}, undeclared}) {
    run(multi({{"set", a, "1", "px", "50"}, {"set", b, "1", "px", "50"}}));
    std::array reads{stall(step::lock, multi({command})), stall(step::lock, multi({command}))};
    for (auto& x : parts)
      x.now_ms += 100;
    release();
    for (auto read : reads)
      EXPECT_EQ(words(replies.at(read)), "nil nil");
  }
}

TEST_F(HomeAttempts, TheFastestClockExpiresAllKeysOfARequest) {
  auto neighbour = key_at(2, "2");
  for (const auto& key : {a, b, c, d, neighbour})
    ask({"set", key, "1", "px", "50"});
  parts[1].now_ms += 100;
  EXPECT_EQ(ask({"mget", a, b, c}), "nil nil nil");
  EXPECT_EQ(ask({"mget", c, d}, 3), "nil nil");
  EXPECT_EQ(ask({"mget", c, neighbour}, 2), "nil nil");
}

TEST_F(HomeAttempts, FieldsThatKeepExpiringAreReadAtOneMoment) {
  for (int ms = 1; ms <= 100; ++ms)
    for (const auto& key : {b, c}) {
      auto field = std::to_string(ms);
      run(multi({{"hset", key, field, "1"}, {"hpexpire", key, field, "fields", "1", field}}));
    }
  holds = [this](const transaction_message& m) {
    if (m.what == step::lock)
      parts.at(m.participant).now_ms += m.participant == 1 ? 4 : 5;
    return false;
  };
  EXPECT_EQ(words(run(multi({{"hlen", b}, {"hlen", c}}))), "95 95");
}

TEST_F(HomeAttempts, ASuspendedRunIsRepeatedIfItsLastKeyHasExpired) {
  run(multi({{"set", a, "1", "px", "50"}, {"set", b, "1", "px", "50"}}));
  auto link = b;
  for (int i = 0; i < 25; ++i) {
    auto target = std::exchange(link, key_at(2, std::to_string(i)));
    ask({"set", link, target}, 2);
  }
  parts[1].now_ms += 100;
  const auto* script = "local first, k = redis.call('get', KEYS[1]), ARGV[1] "
                       "for i = 0, 25 do k = redis.call('get', k) end return {first, k}";
  EXPECT_EQ(ask({"eval", script, "1", a, link}), "nil nil");
}

TEST_F(HomeAttempts, WatchedKeysOfOtherPartitionsAreCompared) {
  ask({"set", b, "1"});
  auto exec_after = [this](std::vector<arguments> meanwhile) {
    auto versions = run(internal::watch({b, c})).items;
    run(multi(std::move(meanwhile)));
    return words(run(request{{{"incr", a}}, true, {{b, versions.at(0).text}, {c, versions.at(1).text}}}));
  };
  EXPECT_EQ(exec_after({{"mget", b, c}, {"set", d, "1"}}), "1");
  EXPECT_EQ(exec_after({{"set", b, "1"}}), "nil");
  EXPECT_EQ(exec_after({{"set", c, "1"}, {"del", c}}), "nil");
}

TEST_F(HomeAttempts, ListingsSeeAllPartitions) {
  EXPECT_EQ(ask({"randomkey"}), "nil");
  ask({"set", c, "1"});
  EXPECT_EQ(ask({"randomkey"}), c);
  eval("for i = 1, 500 do redis.call('set', 'k' .. i, i) end");
  std::vector<scan_place> cursors{{}, {"k5"}}; // The second is that of a plain SCAN.
  parts[0].x.settings().place_of_cursor = [&](uint64_t cursor) { return cursors.at(cursor); };
  parts[0].x.settings().cursor_after = [&](const scan_place& place, uint64_t /*previous*/) {
    cursors.push_back(place);
    return cursors.size() - 1;
  };
  EXPECT_EQ(eval("local n, at = 0, '1' repeat local page = redis.call('scan', at, 'match', 'k*') "
                 "at, n = page[1], n + #page[2] until at == '0' return n"),
            "500");
  EXPECT_EQ(words(run(multi({{"flushdb"}, {"set", d, "1"}, {"dbsize"}}))), "OK OK 1");
  EXPECT_EQ(ask({"keys", "*"}), d);
}

TEST_F(HomeAttempts, ALoneListingOfTooManyKeysFetchesNone) {
  arguments pairs{"mset"};
  for (int i = 0; i <= 100'000; ++i)
    pairs.insert(pairs.end(), {b + std::to_string(i), ""});
  ask(std::move(pairs), 1);
  EXPECT_EQ(ask({"keys", "*rare"}).substr(0, 6), "TOOBIG");
  EXPECT_LT(sent_bytes, 2000U);
}

TEST_F(HomeAttempts, ACutHasAllOfAnAcknowledgedWrite) {
  holds = [](const transaction_message& m) { return m.what == step::commit; };
  EXPECT_EQ(ask({"mset", a, "1", b, "1"}), "OK");
  auto cut = stall(step::commit, multi({{"kv.snapshot", "cut"}}));
  release();
  ask({"del", a, b});
  auto id = replies.at(cut).items.at(0).items.at(1).text;
  EXPECT_EQ(words(run({"kv.snapshot", "list", id, "", "10"}, 1).items.at(1)), b);
}

TEST_F(HomeAttempts, NoWriteComesBetweenTheSnapshotsOfACut) {
  holds = [](const transaction_message& m) { return m.what == step::lock && m.sequence == 2 && m.participant == 1; };
  auto cut = send(multi({{"kv.snapshot", "cut"}}));
  settle();
  send(multi({{"mset", a, "1", b, "1"}}));
  settle();
  release();
  for (partition_id at = 0; at < 2; ++at) {
    auto id = replies.at(cut).items.at(0).items.at(at).text;
    EXPECT_EQ(words(run({"kv.snapshot", "list", id, "", "10"}, at).items.at(1)), "");
  }
  EXPECT_EQ(ask({"mget", a, b}), "1 1");
}

TEST_F(HomeAttempts, ABlockedClientGetsAnOfferForAPushDuringItsAttempt) {
  arguments pop{"blpop", a, b, c, "0"};
  holds = [](const transaction_message& m) { return m.what == step::lock && m.locks.empty(); }; // The registration.
  auto first = send(blocking(7, pop));
  settle();
  send(multi({{"rpush", c, "low"}}), 2);
  settle();
  release();
  auto registration = wait_registration::from_reply(replies.at(first)).value();
  EXPECT_EQ(registration.elsewhere.size(), 2U);
  EXPECT_EQ(offers_at(2), "7");
  send(multi({{"rpush", b, "high"}}), 1);
  EXPECT_EQ(words(run(blocking(7, pop, registration.order))), b + " high");
}

TEST_F(HomeAttempts, BlockedClientsKeepTheirOrderAmongPartitionsWithDifferentTerms) {
  parts[0].lead();
  run(blocking(1, {"blpop", a, b, "0"}));
  run(blocking(2, {"blpop", b, "0"}), 1);
  run(blocking(3, {"blpop", c, b, "0"}), 2);
  run(blocking(4, {"blmove", b, d, "left", "left", "0"}), 1);
  ask({"rpush", b, "w", "x", "y", "z"});
  EXPECT_EQ(offers_at(1), "1 2 3 4");
}

TEST_F(HomeAttempts, HomeReportsAllChangedKeysAndEachPartitionItsEvents) {
  ask({"set", c, "1"});
  options.events = commands::event_class::generic;
  for (auto& x : parts) {
    x.x.settings().wants_changes = [] { return true; };
    x.x.leading()->take_changes();
  }
  ask({"rename", c, b});
  EXPECT_TRUE(primary_of(0).unreported_change().value().everything);
  EXPECT_EQ(primary_of(0).take_changes().at(0).keys, (arguments{c, b}));
  EXPECT_TRUE(primary_of(1).take_changes().empty());
  EXPECT_EQ(primary_of(1).take_events().at(0).name, "rename_to");
  EXPECT_EQ(primary_of(2).take_events().at(0).name, "rename_from");
}

TEST_F(HomeAttempts, OnlyHomeReportsAnAttemptWhenTrackingBeginsAfterIt) {
  ask({"mset", a, "1", b, "2"});
  ask({"get", b}, 1);
  for (auto& x : parts)
    x.x.settings().wants_changes = [] { return true; };
  EXPECT_FALSE(primary_of(0).take_changes().empty());
  EXPECT_TRUE(primary_of(1).take_changes().empty()) << "the writer may have had its reply before this entry";
}

TEST_F(HomeAttempts, APartitionAboveItsBudgetRefusesOnlyWhatAddsData) {
  ask({"set", b, "old"});
  parts[1].x.settings().budget = {1, 1};
  EXPECT_EQ(ask({"mset", a, "new", b, "new", c, "new"}), commands::over_budget_error);
  EXPECT_EQ(ask({"mget", a, b, c}), "nil old nil");
  EXPECT_EQ(words(run(multi({internal::put_back(), {"lpush", b + "queue", "job"}}))), "OK 1");
  EXPECT_EQ(ask({"del", a, b}), "1");
}

TEST_F(HomeAttempts, AContendedKeyIsEvictedBetweenTwoHolders) {
  for (auto& x : parts)
    x.x.settings().budget = {1000, 1'000'000, eviction_policy::allkeys_lru};
  std::string part(400, 'x');
  for (int i = 0; i < 20; ++i)
    send(multi({{"append", a, part}, {"append", b, part}}));
  settle();
  ASSERT_EQ(replies.size(), 20U);
  for (const auto& [number, told] : replies)
    for (size_t i : {0, 1})
      EXPECT_LE(std::stoi(words(told.items.at(i))), 1600) << number;
}

TEST_F(HomeAttempts, UsesOfKeysCountAtTheirPartitions) {
  ask({"mset", b, "1", c, "1", d, "1"});
  for (auto& x : parts) {
    x.x.settings().budget.policy = eviction_policy::allkeys_lru;
    x.now_ms += 10'000;
  }
  ask({"mget", a, b});
  ask({"eval", "redis.call('get', KEYS[1])", "2", c, d});
  EXPECT_EQ(words(run(multi({{"object", "idletime", b}, {"object", "idletime", c}, {"object", "idletime", d}}))),
            "0 0 10");
}

TEST_F(HomeAttempts, OnlyWritesNeedTheFormatAndOlderMembersKeepTheOldErrors) {
  formats[stored_format::transactions] = {commands::collection_support::ready};
  EXPECT_EQ(ask({"mget", a, b}), "nil nil");
  EXPECT_FALSE(parts[0].x.take_tally().wants_format[stored_format::transactions]);
  EXPECT_NE(ask({"mset", a, "1", b, "1"}), "OK");
  EXPECT_TRUE(parts[0].x.take_tally().wants_format[stored_format::transactions]);
  formats[stored_format::transactions] = {commands::collection_support::refused, "n2"};
  EXPECT_EQ(ask({"mget", a, b}), cross_slot_error);
  EXPECT_EQ(eval("redis.call('get', '" + b + "')"), non_local_key_error);
}

TEST(AttemptPayloads, TruncatedChangesDoNotDecode) {
  partition_changes x{5, true, true, commands::free_space::reserve, {{"gone", {}}, {"k", entry{"v", 9}}}};
  x.pages.push_back({"page", {commands::page_change::kind::created, "body"}});
  x.garbage.push_back({"tree", 2, "node"});
  x.events.push_back({"set", "k"});
  auto bytes = encode(x);
  EXPECT_EQ(encode(decode_partition_changes(bytes).value()), bytes);
  for (size_t size = 0; size < bytes.size(); ++size)
    for (auto only_limits : {false, true}) // A prepare must refuse what its commit could not apply.
      EXPECT_FALSE(decode_partition_changes(bytes.substr(0, size), only_limits)) << size;
}

} // namespace
} // namespace crema::protocol::strong::home_attempts_test
