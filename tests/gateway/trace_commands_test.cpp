// KV.TRACE: what is kept of requests that were slow or failed, and who gets to see it.
#include "dialogue.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::trace_commands_test {
namespace {

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

std::shared_ptr<const explanation> some_explanation(const std::string& node) {
  explanation x;
  x.summary = {{"bucket", "default"}, {"partition", "7"}};
  x.nodes = {{{"node", node}, {"state", "down"}}};
  x.exchanges = {{{"node", "n1"}, {"asked", "get"}}};
  x.for_trace = true;
  return std::make_shared<explanation>(x);
}

/// A command on one key that fails.
void fail(dialogue& d, const std::vector<std::string>& args, errc why, const std::string& text) {
  d.send(args);
  auto reply = error_reply(why, text);
  reply.explained = some_explanation("n2");
  d.answer(0, std::move(reply));
  d.heard();
}

TEST(Trace, HasWhatFailedOrWasSlowWithItsExplanation) {
  dialogue d;
  EXPECT_EQ(d.call({"KV.TRACE", "LAST"}), "*0\r\n");
  fail(d, {"GET", "greeting"}, errc::no_quorum, "needed 2, reachable 1: n2 down");
  d.send({"SET", "k", "v"});
  EXPECT_EQ(d.port.open.at(0).request.explain_after_us, 5000U) << "half of slowlog-log-slower-than";
  d.env.stats.of_thread(0).now_us += 20'000;
  d.answer(0, {});
  EXPECT_EQ(d.heard(), "+OK\r\n");
  d.send({"GET", "quick"});
  d.answer(0, {});
  d.heard();
  auto all = d.call({"KV.TRACE", "LAST", "10"});
  EXPECT_EQ(all.substr(0, 4), "*2\r\n") << all;
  EXPECT_LT(all.find("SET k v"), all.find("GET greeting")) << "newest first";
  EXPECT_TRUE(contains(all, "\r\n20.000 ms\r\n"));
  EXPECT_TRUE(contains(all, "2023-11-14T22:13:20.000Z"));
  EXPECT_TRUE(contains(all, "NOQUORUM needed 2, reachable 1: n2 down\r\n"));
  EXPECT_TRUE(contains(all, "*3\r\n$29\r\nbucket: default, partition: 7\r\n$21\r\nnode: n2, state: down\r\n"));
  EXPECT_FALSE(contains(all, "quick"));
  EXPECT_EQ(d.call({"KV.TRACE", "LAST", "1"}).substr(0, 4), "*1\r\n");
}

TEST(Trace, KeepsEachKindWhateverElseHappens) {
  dialogue d;
  fail(d, {"SET", "precious", "v"}, errc::timeout, "needed 2, acknowledged 1");
  fail(d, {"GET", "unseen"}, errc::unseen, "waited");
  for (int i = 0; i < 1000; ++i)
    fail(d, {"GET", "flood"}, errc::no_quorum, "needed 2");
  auto all = d.call({"KV.TRACE", "LAST", "1000"});
  EXPECT_EQ(all.substr(0, all.find('\r')), "*" + std::to_string(request_traces::kept_max + 2));
  EXPECT_TRUE(contains(all, "SET precious v"));
  EXPECT_TRUE(contains(d.call({"KV.TRACE", "LAST", "1", "causalwait"}), "GET unseen"));
  EXPECT_TRUE(contains(d.call({"KV.TRACE", "LAST", "1", "UNKNOWN"}), "SET precious v")) << "it may have happened";
  all = d.call({"KV.TRACE", "LAST", "3"});
  EXPECT_TRUE(contains(all, "SET precious v") && contains(all, "GET unseen") && contains(all, "GET flood")) << all;
  auto kinds = d.call({"KV.TRACE", "KINDS"});
  EXPECT_EQ(kinds.substr(0, 4), "*3\r\n");
  EXPECT_TRUE(contains(kinds, "NOQUORUM\r\n$5\r\ncount\r\n:1000\r\n"));
  EXPECT_EQ(d.call({"KV.TRACE", "RESET"}), "+OK\r\n");
  EXPECT_EQ(d.call({"KV.TRACE", "LAST"}), "*0\r\n");
}

TEST(Trace, ARepeatedRequestDisplacesOnlyItsOwnTraces) {
  dialogue d;
  fail(d, {"GET", "greeting"}, errc::no_quorum, "needed 2");
  for (size_t i = 0; i < 2 * request_traces::kept_max; ++i)
    fail(d, {"GET", "flood"}, errc::no_quorum, "needed 2");
  EXPECT_TRUE(contains(d.call({"KV.TRACE", "LAST", "1000"}), "GET greeting"));
  fail(d, {"GET", "other"}, errc::no_quorum, "needed 2");
  auto all = d.call({"KV.TRACE", "LAST", "1000"});
  EXPECT_TRUE(contains(all, "GET other"));
  EXPECT_FALSE(contains(all, "GET greeting")) << "a new request displaces the oldest trace";
}

TEST(Trace, KeepsWhatIsNotExplainedOnlyIfNothingElseIsThere) {
  dialogue d;
  fail(d, {"GET", "explained"}, errc::busy, "");
  d.send({"GET", "not"});
  d.answer(0, error_reply(errc::busy));
  d.heard();
  auto all = d.call({"KV.TRACE", "LAST"});
  EXPECT_EQ(all.substr(0, 4), "*1\r\n");
  EXPECT_TRUE(contains(all, "GET explained"));
}

TEST(Trace, TellsOfSeveralKeysWhyTheOneFailed) {
  dialogue d;
  d.send({"MGET", "a", "b"});
  client_reply slow;
  slow.explained = some_explanation("slow");
  auto failed = error_reply(errc::no_quorum, "needed 2");
  failed.explained = some_explanation("failed");
  d.answer(0, std::move(slow));
  d.answer(0, std::move(failed));
  d.heard();
  auto all = d.call({"KV.TRACE", "LAST"});
  EXPECT_TRUE(contains(all, "MGET a b"));
  EXPECT_TRUE(contains(all, "node: failed"));
}

TEST(Trace, HasNothingThatIsTheClientsOwnMistake) {
  dialogue d;
  d.call({"GET"});
  d.call({"INCR", "k"});
  d.call({"KV.TRACE", "LAST", "0"});
  EXPECT_EQ(d.call({"KV.TRACE", "LAST"}), "*0\r\n");
  EXPECT_EQ(d.call({"KV.TRACE", "LAST", "x"}), "-ERR the number of requests must be 1 or more\r\n");
  EXPECT_EQ(d.call({"KV.TRACE", "NOSUCH"}), "-ERR unknown subcommand 'NOSUCH'. Try KV.TRACE HELP.\r\n");
  EXPECT_TRUE(contains(d.call({"KV.TRACE", "HELP"}), "+KV.TRACE LAST: "));
}

TEST(Trace, ShowsKeysOfOthersOnlyToWhoMayUseThem) {
  auto opts = test_options();
  opts.cluster_now.stored = {{"default", "on nopass ~* &* +@all"}, {"app", "on nopass ~app:* &* +@all"}};
  dialogue d{opts};
  fail(d, {"GET", "secret"}, errc::no_quorum, "needed 2");
  EXPECT_EQ(d.call({"AUTH", "app", "any"}), "+OK\r\n");
  EXPECT_EQ(d.call({"KV.TRACE", "LAST"}), "*0\r\n");
  fail(d, {"GET", "app:1"}, errc::no_quorum, "needed 2");
  auto all = d.call({"KV.TRACE", "LAST"});
  EXPECT_EQ(all.substr(0, 4), "*1\r\n");
  EXPECT_TRUE(contains(all, "GET app:1"));
  EXPECT_EQ(d.call({"AUTH", "default", "any"}), "+OK\r\n");
  EXPECT_EQ(d.call({"KV.TRACE", "LAST"}).substr(0, 4), "*2\r\n");
}

} // namespace
} // namespace crema::gateway::resp::trace_commands_test
