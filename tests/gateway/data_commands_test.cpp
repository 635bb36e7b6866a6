#include "base/error_words.hpp"
#include "dialogue.hpp"

#include "gateway/dispatch/multi_key_command.hpp"

#include <gtest/gtest.h>

#include <map>

namespace crema::gateway::resp::data_commands_test {
namespace {

using kind = client_request::kind;

TEST(DataCommands, GetAsksForTheKeyAndReturnsTheNewestValue) {
  dialogue d;
  d.send({"GET", "k"});
  ASSERT_EQ(d.port.open.size(), 1U);
  const auto& r = d.port.open[0].request;
  EXPECT_EQ(r.what, kind::get);
  EXPECT_EQ(r.bucket, 0);
  EXPECT_EQ(r.key, "k");
  EXPECT_EQ(d.heard(), "");
  auto reply = value_reply("new");
  reply.values.push_back({"old", 0, 0});
  d.answer(0, std::move(reply));
  EXPECT_EQ(d.heard(), "$3\r\nnew\r\n");
}

TEST(DataCommands, GetOfAMissingKeyReturnsNull) {
  dialogue d;
  d.send({"get", "k"});
  d.answer(0, {});
  EXPECT_EQ(d.heard(), "$-1\r\n");
  d.call({"HELLO", "3"});
  d.send({"get", "k"});
  d.answer(0, {});
  EXPECT_EQ(d.heard(), "_\r\n");
}

TEST(DataCommands, SetPutsTheValue) {
  dialogue d;
  d.send({"SET", "k", "v"});
  const auto& r = d.port.open.at(0).request;
  EXPECT_EQ(r.what, kind::put);
  EXPECT_EQ(r.key, "k");
  EXPECT_EQ(r.value, "v");
  EXPECT_EQ(r.ttl_ms, 0U);
  EXPECT_FALSE(r.read_first);
  EXPECT_FALSE(r.context);
  d.answer(0, {});
  EXPECT_EQ(d.heard(), "+OK\r\n");
}

TEST(DataCommands, SetInASiblingsBucketReplacesWhatAQuorumReadSees) {
  dialogue d;
  EXPECT_EQ(d.call({"SELECT", "carts"}), "+OK\r\n");
  d.send({"SET", "k", "v"});
  d.send({"MSET", "a", "1"});
  d.send({"SETEX", "b", "1", "v"});
  ASSERT_EQ(d.port.open.size(), 3U);
  for (const auto& x : d.port.open) {
    EXPECT_EQ(x.request.bucket, 1);
    EXPECT_TRUE(x.request.read_first);
  }
}

TEST(DataCommands, ExpiryIsCountedInMillisecondsFromNow) {
  auto ttl = [](const std::vector<std::string>& args) {
    dialogue d;
    d.send(args);
    return d.port.open.at(0).request.ttl_ms;
  };
  EXPECT_EQ(ttl({"SET", "k", "v", "EX", "10"}), 10000U);
  EXPECT_EQ(ttl({"SET", "k", "v", "px", "10"}), 10U);
  EXPECT_EQ(ttl({"SETEX", "k", "10", "v"}), 10000U);
  EXPECT_EQ(ttl({"PSETEX", "k", "10", "v"}), 10U);
}

TEST(DataCommands, AMomentOfExpiryIsPassedOnAsItIs) {
  auto moment = [](const std::string& option, const std::string& number) {
    dialogue d;
    d.send({"SET", "k", "v", option, number});
    const auto& request = d.port.open.at(0).request;
    EXPECT_EQ(request.ttl_ms, 0U);
    return request.expires_at;
  };
  EXPECT_EQ(moment("EXAT", "1700000007"), 1'700'000'007'000U);
  EXPECT_EQ(moment("pxat", "1700000007009"), 1'700'000'007'009U);
  EXPECT_EQ(moment("PXAT", "1"), 1U) << "it has passed: gone at once";
}

TEST(DataCommands, TimeToLiveIsCountedByTheClockOfTheCluster) {
  auto opts = test_options();
  test_facts::of(opts).agreed_ms = test_now_ms + 3'600'000;
  dialogue d{opts};
  d.send({"PTTL", "k"});
  client_reply reply;
  reply.values.push_back({"v", test_now_ms + 3'600'000 + 250, 1});
  d.answer(0, reply);
  EXPECT_EQ(d.heard(), ":250\r\n");
}

TEST(DataCommands, MistakesGetTheWordsOfRedis) {
  dialogue d;
  EXPECT_EQ(d.call({"GET"}), "-ERR wrong number of arguments for 'get' command\r\n");
  EXPECT_EQ(d.call({"GET", "a", "b"}), "-ERR wrong number of arguments for 'get' command\r\n");
  EXPECT_EQ(d.call({"MSET", "a", "1", "b"}), "-ERR wrong number of arguments for 'mset' command\r\n");
  EXPECT_EQ(d.call({"SET", "k", "v", "WRONG"}), "-ERR syntax error\r\n");
  EXPECT_EQ(d.call({"SET", "k", "v", "EX"}), "-ERR syntax error\r\n");
  EXPECT_EQ(d.call({"SET", "k", "v", "EX", "1", "PX", "1"}), "-ERR syntax error\r\n");
  EXPECT_EQ(d.call({"SET", "k", "v", "NX", "XX"}), "-ERR syntax error\r\n");
  EXPECT_EQ(d.call({"SET", "k", "v", "KEEPTTL", "EX", "1"}), "-ERR syntax error\r\n");
  for (const auto* number : {"x", "1.5", "", "9223372036854775808", " 1", "1 ", "010", "+1", "-0"})
    EXPECT_EQ(d.call({"SET", "k", "v", "EX", number}), "-ERR value is not an integer or out of range\r\n") << number;
  for (const auto* number : {"0", "-1", "9223372036854775807", "9223372036854775"})
    EXPECT_EQ(d.call({"SET", "k", "v", "EX", number}), "-ERR invalid expire time in 'set' command\r\n") << number;
  EXPECT_EQ(d.call({"SETEX", "k", "0", "v"}), "-ERR invalid expire time in 'setex' command\r\n");
  EXPECT_EQ(d.call({"foo", "bar", "baz"}), "-ERR unknown command 'foo', with args beginning with: 'bar' 'baz' \r\n");
  EXPECT_TRUE(d.port.open.empty());
}

TEST(DataCommands, AnUnknownCommandIsRepeatedInPartOnly) {
  dialogue d;
  EXPECT_LT(d.call({std::string(100000, 'x'), std::string(100000, 'y'), "z"}).size(), 400U);
}

TEST(DataCommands, LengthsOfKeysAreChecked) {
  dialogue d;
  std::string longest(key_bytes_max, 'k');
  EXPECT_EQ(d.call({"GET", ""}), "-ERR empty key\r\n");
  EXPECT_EQ(d.call({"SET", longest + "k", "v"}), "-TOOBIG key of 65537 bytes, at most 65536 are allowed\r\n");
  EXPECT_EQ(d.call({"MGET", "a", ""}), "-ERR empty key\r\n");
  EXPECT_EQ(d.call({"MSET", "a", "1", "", "2"}), "-ERR empty key\r\n");
  EXPECT_EQ(d.call({"DEL", longest + "k"}), "-TOOBIG key of 65537 bytes, at most 65536 are allowed\r\n");
  EXPECT_EQ(d.call({"KV.PUT", "", "v"}), "-ERR empty key\r\n");
  EXPECT_TRUE(d.port.open.empty());
  d.send({"SET", longest, "v"});
  EXPECT_EQ(d.port.open.size(), 1U);
}

TEST(DataCommands, AnOversizedArgumentIsRefusedAndTheConversationGoesOn) {
  dialogue d;
  d.send({"SET", "k", std::string(value_bytes_max + 1, 'v')});
  EXPECT_EQ(d.heard(), "-TOOBIG an argument of 16777217 bytes, at most 16777216 are allowed\r\n");
  EXPECT_EQ(d.call({"PING"}), "+PONG\r\n");
}

TEST(DataCommands, WhatNeedsAStrongBucketIsRefused) {
  dialogue d;
  EXPECT_EQ(d.call({"SET", "k", "v", "NX"}), strong_bucket_needed("SET with NX"));
  EXPECT_EQ(d.call({"SET", "k", "v", "EX", "1", "XX"}), strong_bucket_needed("SET with XX"));
  EXPECT_EQ(d.call({"SET", "k", "v", "get"}), strong_bucket_needed("SET with GET"));
  EXPECT_EQ(d.call({"SET", "k", "v", "KEEPTTL", "NX"}), strong_bucket_needed("SET with NX"));
  for (const std::string name : {"INCR", "DECR", "INCRBY", "SADD"})
    EXPECT_EQ(d.call({name, "k", "1"}), strong_bucket_needed(name, R"(, or one with "conflict": "crdt")"));
  for (const std::string name : {"APPEND", "SETNX", "WATCH", "MSETNX"})
    EXPECT_EQ(d.call({name, "k", "1"}), strong_bucket_needed(name));
  EXPECT_TRUE(d.port.open.empty());
}

TEST(DataCommands, OptionsAreParsedAsByRedisInEveryMode) {
  dialogue d;
  d.send({"SET", "k", "v", "EX", "10", "EX", "20"});
  ASSERT_EQ(d.port.open.size(), 1U) << d.heard();
  EXPECT_EQ(d.port.open[0].request.ttl_ms, 20'000U);
}

TEST(DataCommands, ReadOnlyCommandsRunOnTheValueThatTheQuorumReturned) {
  const std::pair<std::vector<std::string>, std::string> cases[]{{{"GETRANGE", "k", "1", "2"}, "$2\r\nbc\r\n"},
                                                                 {{"GETBIT", "k", "1"}, ":1\r\n"},
                                                                 {{"BITCOUNT", "k"}, ":10\r\n"},
                                                                 {{"BITPOS", "k", "1"}, ":1\r\n"},
                                                                 {{"TOUCH", "k"}, ":1\r\n"}};
  for (const auto* bucket : {"default", "carts"})
    for (const auto& [args, expected] : cases) {
      dialogue d;
      d.call({"SELECT", bucket});
      d.send(args);
      ASSERT_EQ(d.port.open.size(), 1U) << args[0];
      EXPECT_EQ(d.port.open[0].request.what, kind::get);
      d.answer(0, value_reply("abc"));
      EXPECT_EQ(d.heard(), expected) << args[0] << " in " << bucket;
    }
}

TEST(DataCommands, LcsReadsBothKeysByQuorum) {
  dialogue d;
  d.send({"LCS", "a", "b"});
  d.answer(0, value_reply("espresso"));
  d.answer(0, value_reply("pressure"));
  EXPECT_EQ(d.heard(), "$5\r\npress\r\n");
}

TEST(DataCommands, DelReadsFirstAndCountsWhatExisted) {
  dialogue d;
  d.send({"DEL", "k"});
  EXPECT_EQ(d.port.open.at(0).request.what, kind::remove);
  EXPECT_TRUE(d.port.open.at(0).request.read_first);
  client_reply existed;
  existed.existed = true;
  d.answer(0, existed);
  EXPECT_EQ(d.heard(), ":1\r\n");
  d.send({"UNLINK", "a", "b", "a", "c"});
  ASSERT_EQ(d.port.open.size(), 3U) << "each key once";
  d.answer(2, existed);
  d.answer(0, {});
  EXPECT_EQ(d.heard(), "");
  d.answer(0, existed);
  EXPECT_EQ(d.heard(), ":2\r\n");
}

TEST(DataCommands, WhatShowsNoValueAsksForNone) {
  dialogue d;
  client_reply reply;
  reply.values.push_back({"", 0, 0, 300});
  std::string heard;
  for (const auto* command : {"EXISTS", "STRLEN", "TYPE", "TTL", "PTTL", "GET"}) {
    d.send({command, "k"});
    EXPECT_EQ(d.port.open.at(0).request.sizes_only, std::string_view{command} != "GET") << command;
    d.answer(0, reply);
    heard += d.heard();
  }
  EXPECT_EQ(heard, ":1\r\n:300\r\n+string\r\n:-1\r\n:-1\r\n$0\r\n\r\n");
  d.send({"EXISTS", "a", "b"});
  EXPECT_TRUE(d.port.open.at(1).request.sizes_only);
}

TEST(DataCommands, ExistsCountsAKeyAsOftenAsItIsNamed) {
  dialogue d;
  d.send({"EXISTS", "a", "b", "a"});
  ASSERT_EQ(d.port.open.size(), 3U);
  d.answer(0, value_reply("1"));
  d.answer(0, {});
  d.answer(0, value_reply("1"));
  EXPECT_EQ(d.heard(), ":2\r\n");
  d.send({"EXISTS", "a"});
  d.answer(0, value_reply(""));
  EXPECT_EQ(d.heard(), ":1\r\n");
}

TEST(DataCommands, MgetReturnsValuesInTheOrderOfTheKeys) {
  dialogue d;
  d.send({"MGET", "a", "b", "c"});
  ASSERT_EQ(d.port.open.size(), 3U);
  d.answer(2, value_reply("C"));
  d.answer(0, value_reply("A"));
  d.answer(0, {});
  EXPECT_EQ(d.heard(), "*3\r\n$1\r\nA\r\n$-1\r\n$1\r\nC\r\n");
}

TEST(DataCommands, MgetFailsIfOneKeyFails) {
  dialogue d;
  d.send({"MGET", "a", "b", "c"});
  d.answer(2, error_reply(errc::busy, "third"));
  d.answer(1, error_reply(errc::no_quorum, "second"));
  d.answer(0, value_reply("A"));
  EXPECT_EQ(d.heard(), "-NOQUORUM second\r\n") << "the first failure in the client's order";
}

TEST(DataCommands, MgetRefusesToCollectMoreThanItsLimit) {
  dialogue d;
  d.send({"MGET", "a", "b", "c", "d", "e", "f"});
  for (int i = 0; i < 6 && !d.port.open.empty(); ++i)
    d.answer(0, value_reply(std::string(value_bytes_max, 'v')));
  EXPECT_EQ(d.heard(), "-TOOBIG the values are longer than 67108864 bytes together\r\n");
}

TEST(DataCommands, MsetWritesTheLastOfEqualKeys) {
  dialogue d;
  d.send({"MSET", "a", "1", "b", "2", "a", "3"});
  ASSERT_EQ(d.port.open.size(), 2U);
  EXPECT_EQ(d.port.open[0].request.key, "b");
  EXPECT_EQ(d.port.open[1].request.key, "a");
  EXPECT_EQ(d.port.open[1].request.value, "3");
  d.answer(0, {});
  d.answer(0, {});
  EXPECT_EQ(d.heard(), "+OK\r\n");
}

TEST(DataCommands, MsetTellsHowFarItCame) {
  dialogue d;
  d.send({"MSET", "a", "1", "b", "2"});
  d.answer(0, {});
  d.answer(0, error_reply(errc::no_quorum, "needed 2, reachable 1: n2 down"));
  EXPECT_EQ(d.heard(), "-NOQUORUM needed 2, reachable 1: n2 down; done for 1 of 2 keys\r\n");
}

TEST(DataCommands, ManyKeysAreAskedForAFewAtATime) {
  dialogue d;
  std::vector<std::string> args{"MSET"};
  for (int i = 0; i < 1000; ++i) {
    args.push_back("k" + std::to_string(i));
    args.emplace_back("v");
  }
  args.insert(args.end(), {"k0", "last"});
  d.send(args);
  std::map<std::string, std::string> written;
  while (!d.port.open.empty()) {
    EXPECT_LE(d.port.open.size(), keys_in_flight_max);
    EXPECT_TRUE(written.emplace(d.port.open[0].request.key, d.port.open[0].request.value).second);
    d.answer(0, {});
  }
  EXPECT_EQ(written.size(), 1000U);
  EXPECT_EQ(written["k0"], "last");
  EXPECT_EQ(d.heard(), "+OK\r\n");
}

TEST(DataCommands, TtlIsWhatIsLeft) {
  auto told = [](const std::string& name, client_reply reply) {
    dialogue d;
    d.send({name, "k"});
    d.answer(0, std::move(reply));
    return d.heard();
  };
  EXPECT_EQ(told("TTL", {}), ":-2\r\n");
  EXPECT_EQ(told("PTTL", {}), ":-2\r\n");
  EXPECT_EQ(told("TTL", value_reply("v")), ":-1\r\n");
  EXPECT_EQ(told("PTTL", value_reply("v")), ":-1\r\n");
  EXPECT_EQ(told("TTL", value_reply("v", test_now_ms + 9600)), ":10\r\n");
  EXPECT_EQ(told("PTTL", value_reply("v", test_now_ms + 9600)), ":9600\r\n");
  EXPECT_EQ(told("PTTL", value_reply("v", test_now_ms - 1)), ":1\r\n") << "it was alive when the quorum read it";
}

TEST(DataCommands, StrlenAndTypeTellOfTheValue) {
  dialogue d;
  d.send({"STRLEN", "k"});
  d.send({"STRLEN", "none"});
  d.send({"TYPE", "k"});
  d.send({"TYPE", "none"});
  d.answer(0, value_reply("four"));
  d.answer(0, {});
  d.answer(0, value_reply("four"));
  d.answer(0, {});
  EXPECT_EQ(d.heard(), ":4\r\n:0\r\n+string\r\n+none\r\n");
}

TEST(DataCommands, DbsizeCountsTheSelectedBucketAfterAllEarlierCommands) {
  dialogue d;
  d.call({"SELECT", "1"});
  d.send({"SET", "k", "v"});
  d.send({"DBSIZE"});
  EXPECT_TRUE(d.port.questions.empty());
  d.answer(0, {});
  ASSERT_EQ(d.port.questions.size(), 1U);
  EXPECT_EQ(d.port.questions[0].as<key_count_request>().bucket, bucket_id{1});
  d.talk.on_reply(d.port.questions[0].sequence, 0, count_reply(42));
  EXPECT_EQ(d.heard(), "+OK\r\n:42\r\n");
}

TEST(DataCommands, AnUnknownOutcomeIsSaidOnce) {
  dialogue d;
  d.send({"SET", "k", "v"});
  client_reply late;
  late.set_failure(with_unknown_outcome({errc::timeout, "late"}));
  d.answer(0, late);
  EXPECT_EQ(d.heard(), "-TIMEOUT late; outcome unknown\r\n");
}

TEST(DataCommands, EachStatusHasItsErrorCode) {
  struct {
    errc status;
    const char* cause;
    const char* read;
    const char* write;
  } cases[] = {
      {errc::timeout, "needed 2, got 1", "-TIMEOUT needed 2, got 1\r\n",
       "-TIMEOUT needed 2, got 1; outcome unknown\r\n"},
      {errc::unknown_outcome, "lost n2", "-TIMEOUT lost n2; outcome unknown\r\n",
       "-TIMEOUT lost n2; outcome unknown\r\n"},
      {errc::no_quorum, "needed 2, reachable 1: n2 down, n3 down",
       "-NOQUORUM needed 2, reachable 1: n2 down, n3 down\r\n",
       "-NOQUORUM needed 2, reachable 1: n2 down, n3 down\r\n"},
      {errc::busy, "slow down", "-BUSY slow down\r\n", "-BUSY slow down\r\n"},
      {errc::too_big, "too long", "-TOOBIG too long\r\n", "-TOOBIG too long\r\n"},
      {errc::too_many_siblings, "101 siblings", "-ERR 101 siblings\r\n", "-ERR 101 siblings\r\n"},
      {errc::storage_failure, "disk\r\non fire", "-ERR disk  on fire\r\n", "-ERR disk  on fire\r\n"},
      {errc::shutting_down, "", "-ERR the node is about to stop: ask another one\r\n",
       "-ERR the node is about to stop: ask another one\r\n"},
  };
  for (const auto& x : cases) {
    dialogue d;
    d.send({"GET", "k"});
    d.answer(0, error_reply(x.status, x.cause));
    EXPECT_EQ(d.heard(), x.read);
    d.send({"SET", "k", "v"});
    d.answer(0, error_reply(x.status, x.cause));
    EXPECT_EQ(d.heard(), x.write);
  }
}

} // namespace
} // namespace crema::gateway::resp::data_commands_test
