// What a client sends behind a refused command that it depends on, and options that are not understood: nothing is done
// by half.
#include "dialogue.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::transactions_test {
namespace {

bool begins(const std::string& text, const std::string& with) { return text.starts_with(with); }

const std::string refused_multi = strong_bucket_needed("MULTI");

TEST(Transactions, NothingIsCarriedOutBetweenARefusedMultiAndExec) {
  dialogue d;
  d.send_bytes(encoded({"MULTI"}) + encoded({"SET", "a", "1"}) + encoded({"DEL", "b"}) + encoded({"SELECT", "1"}) +
               encoded({"NONSENSE"}) + encoded({"EXEC"}) + encoded({"GET", "a"}));
  ASSERT_EQ(d.port.open.size(), 1U);
  EXPECT_EQ(d.port.open[0].request.what, client_request::kind::get);
  EXPECT_EQ(d.port.open[0].request.bucket, 0) << "SELECT is part of the transaction";
  auto replies = d.heard();
  EXPECT_TRUE(begins(replies, refused_multi + "-ERR 'set' was not carried out: MULTI was refused")) << replies;
  EXPECT_NE(replies.find("\r\n-EXECABORT Transaction discarded"), std::string::npos) << replies;
}

TEST(Transactions, DiscardAndResetEndARefusedMultiToo) {
  for (const std::string end : {"DISCARD", "RESET"}) {
    dialogue d;
    EXPECT_EQ(d.call({"MULTI"}), refused_multi);
    EXPECT_TRUE(begins(d.call({"PING"}), "-ERR 'ping' was not carried out"));
    EXPECT_EQ(d.call({end})[0], '+');
    EXPECT_EQ(d.call({"PING"}), "+PONG\r\n");
  }
}

TEST(Transactions, ExecAndDiscardNeedAMulti) {
  dialogue d;
  EXPECT_EQ(d.call({"EXEC"}), "-ERR EXEC without MULTI\r\n");
  EXPECT_EQ(d.call({"DISCARD"}), "-ERR DISCARD without MULTI\r\n");
}

TEST(Transactions, ARefusedOneWaitsForNothing) {
  auto opts = test_options();
  opts.starting = true;
  dialogue d(opts);
  EXPECT_EQ(d.call({"MULTI"}), refused_multi);
  EXPECT_TRUE(begins(d.call({"SET", "a", "1"}), "-ERR 'set' was not carried out")) << "else it would wait for the node";
}

TEST(Options, OneThatIsNotUnderstoodLeavesNothingDone) {
  auto opts = test_options();
  const auto& level = test_facts::of(opts).level;
  dialogue d(opts);
  EXPECT_EQ(d.call({"HELLO", "3", "SETNAME", "me", "WHAT"})[0], '-');
  EXPECT_EQ(d.call({"CLIENT", "GETNAME"}), "$-1\r\n") << "neither the name nor version 3";
  EXPECT_EQ(d.call({"CONFIG", "SET", "loglevel", "debug", "loglevel", "loud"})[0], '-');
  EXPECT_EQ(level, "info");
  EXPECT_EQ(d.call({"KV.REPAIR", "START", "BUCKET", "default", "BUCKET", "carts"}), "-ERR syntax error\r\n");
  EXPECT_EQ(d.call({"SET", "k", "v", "EX", "10", "WHAT"}), "-ERR syntax error\r\n");
  EXPECT_TRUE(d.port.open.empty() && d.port.questions.empty());
}

} // namespace
} // namespace crema::gateway::resp::transactions_test
