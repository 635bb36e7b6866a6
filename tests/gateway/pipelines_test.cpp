// Pipelines in strong buckets: what leaves when, and together with what.
#include "dialogue.hpp"
#include "gateway/context/key_scan.hpp"
#include "protocol/modes/strong/request.hpp"
#include "test_facts.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::pipelines_test {
namespace {

using protocol::strong::reply;

options strong_options(bool in_one_partition) {
  auto opts = test_options();
  opts.cluster_now.buckets[0].mode = protocol::bucket_mode::strong;
  opts.cluster_now.buckets[0].in_one_partition = in_one_partition;
  return opts;
}

/// "INCR a, GET a | GET b": the requests that are under way.
std::string under_way(const dialogue& d) {
  std::string text;
  for (const auto& x : d.port.open) {
    const char* between = text.empty() ? "" : " | ";
    auto request = protocol::strong::decode_request(x.request.value).value_or(protocol::strong::request{});
    for (const auto& args : request.commands)
      text += std::exchange(between, ", ") + args.front() + " " + args.back();
  }
  return text;
}

client_reply said(const reply& x) { return value_reply(protocol::strong::encode(x)); }
reply numbers(int64_t a, int64_t b) { return reply::array({reply::integer(a), reply::integer(b)}); }
client_reply ones(size_t count) { return said(reply::array(std::vector<reply>(count, reply::integer(1)))); }

/// @param commands separated by commas.
std::string inline_commands(std::string commands) {
  std::replace(commands.begin(), commands.end(), ',', '\n');
  return commands + "\n";
}

TEST(StrongPipelines, CommandsOfOneSlotLeaveTogetherAndOthersBesideThem) {
  dialogue d{strong_options(false)};
  d.send_bytes(encoded({"INCR", "a"}) + encoded({"INCR", "a"}) + encoded({"INCR", "b"}) + encoded({"STRLEN", "a"}) +
               encoded({"STRLEN", "{a}x"}));
  EXPECT_EQ(under_way(d), "INCR a, INCR a | INCR b");
  d.answer(1, said(reply::integer(3)));
  EXPECT_EQ(d.heard(), "");
  d.answer(0, said(numbers(1, 2)));
  EXPECT_EQ(under_way(d), "STRLEN a, STRLEN {a}x");
  EXPECT_TRUE(d.port.open.at(0).request.read_only);
  d.answer(0, said(numbers(4, 5)));
  EXPECT_EQ(d.heard(), ":1\r\n:2\r\n:3\r\n:4\r\n:5\r\n");
}

TEST(StrongPipelines, InOnePartitionNothingOvertakes) {
  dialogue d{strong_options(true)};
  d.send({"INCR", "a"});
  d.send({"STRLEN", "b"});
  d.send({"INCR", "c"});
  d.send({"PUBLISH", "news", "c"});
  d.send({"WATCH", "d"});
  EXPECT_EQ(under_way(d), "INCR a");
  d.answer(0, said(reply::integer(1)));
  EXPECT_EQ(under_way(d), "STRLEN b, INCR c");
  EXPECT_TRUE(d.port.messages.empty());
  d.answer(0, said(numbers(2, 3)));
  EXPECT_EQ(d.port.messages, std::vector<std::string>{"news c"});
  EXPECT_EQ(under_way(d), "kv.watch d");
}

TEST(StrongPipelines, AnOrderedPipelineCrossesPartitionsAsOneRequest) {
  auto opts = strong_options(false);
  opts.cluster_now.buckets[0].ordered_pipelines = true;
  dialogue d{opts};
  d.send({"INCR", "a"});
  d.send({"STRLEN", "b"});
  d.send({"STRLEN", "c"});
  EXPECT_EQ(under_way(d), "INCR a");
  EXPECT_FALSE(d.port.open.at(0).request.crosses);
  d.answer(0, said(reply::integer(1)));
  EXPECT_EQ(under_way(d), "STRLEN b, STRLEN c");
  EXPECT_TRUE(d.port.open.at(0).request.crosses);
}

TEST(StrongPipelines, AListingIsOneRequestOnceTransactionsCrossPartitions) {
  auto opts = strong_options(false);
  test_facts::of(opts).crossed_partitions = true;
  dialogue d{opts};
  d.send({"KEYS", "k*"});
  EXPECT_EQ(under_way(d), "keys k*");
  d.answer(0, said(reply::array_of(reply::bulk("k1"))));
  EXPECT_EQ(d.heard(), "*1\r\n$2\r\nk1\r\n");
  d.send({"KEYS", "*"});
  d.answer(0, said(reply::error("TOOBIG")));
  EXPECT_EQ(d.heard(), ""); // It goes on in pages.
}

TEST(StrongPipelines, AScanClosesItsSnapshotWhenItFailsOrItsClientLeaves) {
  for (auto leaves : {false, true}) {
    auto opts = strong_options(false);
    test_facts::of(opts).crossed_partitions = true;
    dialogue d{opts};
    d.send({"SCAN", "0", "COUNT", "5000"});
    if (leaves)
      d.talk.abandon();
    key_page cut;
    cut.keys = {"1-7"};
    d.talk.on_reply(d.port.take_question().sequence, 0, reply_of(std::move(cut)));
    if (!leaves)
      d.talk.on_reply(d.port.take_question().sequence, 0, error_reply(errc::no_quorum));
    EXPECT_TRUE(d.port.questions.empty());
    const auto& closing = std::get<key_query>(d.port.unawaited.at(0));
    EXPECT_EQ(closing.what, key_query::kind::close);
    EXPECT_EQ(closing.snapshot, "1-7");
  }
}

TEST(StrongPipelines, EachHearsOfItsOwnIfAllAreRefusedForOne) {
  dialogue d{strong_options(true)};
  d.send_bytes(encoded({"INCR", "a"}) + encoded({"GET", "large"}));
  d.send({"INCR", "later"});
  d.answer(0, said(reply::error("TOOBIG all")));
  EXPECT_EQ(under_way(d), "INCR a");
  d.answer(0, said(reply::integer(1)));
  EXPECT_EQ(under_way(d), "GET large");
  d.answer(0, said(reply::error("TOOBIG it")));
  EXPECT_EQ(d.heard(), ":1\r\n-TOOBIG it\r\n");
  EXPECT_EQ(under_way(d), "INCR later");
}

TEST(StrongPipelines, ARefusedOrderedPipelineIsSentInQuarters) {
  auto opts = strong_options(false);
  opts.cluster_now.buckets[0].ordered_pipelines = true;
  dialogue d{opts};
  std::string bytes;
  for (char key = 'a'; key <= 'i'; ++key)
    bytes += encoded({"INCR", {key}});
  d.send_bytes(bytes);
  d.answer(0, said(reply{}));
  EXPECT_EQ(under_way(d), "INCR a, INCR b, INCR c");
  d.answer(0, ones(3));
  EXPECT_EQ(under_way(d), "INCR d, INCR e, INCR f");
  d.answer(0, said(reply{}));
  EXPECT_EQ(under_way(d), "INCR d");
}

TEST(StrongPipelines, WhatMayHaveHappenedIsNotSentAgain) {
  dialogue d{strong_options(true)};
  d.send_bytes(encoded({"INCR", "a"}) + encoded({"INCR", "a"}));
  d.answer(0, error_reply(errc::no_quorum, "outcome unknown"));
  EXPECT_EQ(d.heard(), "-NOQUORUM outcome unknown\r\n-NOQUORUM outcome unknown\r\n");
  EXPECT_TRUE(d.port.open.empty() && d.talk.idle());
}

TEST(StrongPipelines, WhatAScriptHasPublishedIsSentWhenItHasHappened) {
  dialogue d{strong_options(true)};
  reply published{reply::kind::published, 0, {}, {reply::integer(7), reply::bulk("news"), reply::bulk("free")}};
  d.send({"EVAL", "", "1", "lock"});
  d.answer(0, said(published));
  EXPECT_EQ(d.heard(), ":7\r\n");
  d.send_bytes(encoded({"MULTI"}) + encoded({"EVAL", "", "1", "lock"}) + encoded({"EXEC"}));
  d.answer(0, said(reply::array({published})));
  EXPECT_EQ(d.heard(), "+OK\r\n+QUEUED\r\n*1\r\n:7\r\n");
  EXPECT_EQ(d.port.messages, std::vector<std::string>(2, "news free"));
}

TEST(StrongPipelines, TransactionsShareARequest) {
  dialogue d{strong_options(true)};
  d.send_bytes(inline_commands("MULTI,INCR a,INCR b,EXEC,INCR c,MULTI,INCR a,PUBLISH news a,EXEC"));
  EXPECT_EQ(under_way(d), "INCR a, INCR b, INCR c, INCR a");
  EXPECT_TRUE(d.port.messages.empty());
  d.answer(0, said(reply::array({reply::integer(1), reply::error("ERR b"), reply::integer(3), reply::integer(2)})));
  EXPECT_EQ(d.heard(),
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n-ERR b\r\n:3\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:2\r\n:0\r\n");
  EXPECT_EQ(d.port.messages, std::vector<std::string>{"news a"});
}

TEST(StrongPipelines, CommandsWithoutKeysDoNotEndABatch) {
  for (const std::string between : {"PING", "ECHO x", "TIME", "SELECT 0", "PUBLISH c m", "SPUBLISH c m", "UNWATCH",
                                    "CLIENT REPLY ON", "MULTI,DISCARD", "EVAL x 0", "EVAL x 1 k"}) {
    dialogue d{strong_options(true)};
    d.send_bytes(inline_commands("MULTI,INCR a,EXEC," + between + ",MULTI,INCR a,EXEC"));
    ASSERT_EQ(d.port.open.size(), 1U) << between;
    d.answer(0, ones(between[1] == 'V' ? 3 : 2));
    EXPECT_EQ(d.heard().find('-'), std::string::npos) << between;
    EXPECT_TRUE(d.port.open.empty() && d.talk.idle()) << between;
  }
}

TEST(StrongPipelines, AMessageWaitsForAllEarlierWritesAndKeepsItsOrder) {
  dialogue d{strong_options(false)};
  d.send_bytes(inline_commands("INCR a,INCR b,PUBLISH news 1,INCR c,PUBLISH news 2,EVAL x 1 d,PUBLISH news 4"));
  EXPECT_EQ(under_way(d), "INCR a | INCR b | INCR c");
  d.answer(1, said(reply::integer(1)));
  EXPECT_TRUE(d.port.messages.empty());
  d.answer(0, said(reply::integer(1)));
  EXPECT_EQ(d.port.messages, std::vector<std::string>{"news 1"});
  d.answer(0, said(reply::integer(1)));
  d.answer(0, said({reply::kind::published, 0, {}, {reply::integer(7), reply::bulk("news"), reply::bulk("3")}}));
  EXPECT_EQ(d.port.messages, (std::vector<std::string>{"news 1", "news 2", "news 3", "news 4"}));
  EXPECT_EQ(d.heard(), ":1\r\n:1\r\n:0\r\n:1\r\n:0\r\n:7\r\n:0\r\n");
}

TEST(StrongPipelines, OtherCommandsWaitForATransactionOrAMessage) {
  for (const std::string first : {"MULTI,INCR a,EXEC", "INCR a,PUBLISH c m", "EVAL x 0"})
    for (const std::string next : {"SUBSCRIBE c", "CLIENT SETNAME x", "RESET", "WATCH b", "SELECT 1,SET b 1"}) {
      dialogue d{strong_options(true)};
      d.send_bytes(inline_commands(std::string{first}.append(",").append(next)));
      EXPECT_TRUE(d.waiting() > 0 && d.port.open.size() == 1) << first << " " << next;
      d.answer(0, first[0] == 'M' ? ones(1) : said(reply::integer(1)));
      EXPECT_EQ(d.waiting(), 0U) << first << " " << next;
    }
}

TEST(StrongPipelines, ATransactionOrAMessageWaitsForCommandsOutsideTheLine) {
  dialogue d{strong_options(true)};
  d.send_bytes(inline_commands("SELECT 1,GET b,SELECT 0,PUBLISH c m,MULTI,INCR a,EXEC"));
  EXPECT_TRUE(d.port.open.size() == 1 && d.port.messages.empty());
  d.answer(0, value_reply("1"));
  EXPECT_EQ(d.port.messages.size(), 1U);
  EXPECT_EQ(under_way(d), "INCR a");
}

TEST(StrongPipelines, ATransactionThatChangesTheConnectionOrFlushesRunsAlone) {
  for (const std::string queued : {"CLIENT SETNAME x", "UNWATCH", "FLUSHDB"}) {
    dialogue d{strong_options(true)};
    d.send_bytes(inline_commands("INCR a,MULTI,INCR b," + queued + ",EXEC,INCR c"));
    EXPECT_EQ(under_way(d), "INCR a") << queued;
    d.answer(0, said(reply::integer(1)));
    EXPECT_EQ(under_way(d), queued == "FLUSHDB" ? "INCR b, FLUSHDB FLUSHDB" : "INCR b");
  }
}

TEST(StrongPipelines, TheMessagesOfAClientThatHasLeftFollowTheWritesThatRan) {
  for (auto is_refused : {false, true}) {
    dialogue d{strong_options(true)};
    d.send_bytes(inline_commands("INCR a,PUBLISH news 1,MULTI,INCR b,PUBLISH news 2,EXEC,PUBLISH news 3"));
    d.send_bytes(inline_commands("INCR unsent,PUBLISH news 4"));
    d.talk.abandon();
    d.answer(0, is_refused ? said(reply{}) : ones(2));
    EXPECT_EQ(d.port.messages,
              (is_refused ? std::vector<std::string>{} : std::vector<std::string>{"news 1", "news 2", "news 3"}));
    EXPECT_TRUE(d.port.open.empty());
  }
}

} // namespace
} // namespace crema::gateway::resp::pipelines_test
