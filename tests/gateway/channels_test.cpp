#include "gateway/context/channel_table.hpp"
#include "gateway/gateway.hpp"

#include "dialogue.hpp"
#include "memory_backend.hpp"
#include "test_client.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::channels_test {
namespace {

using resp::encoded;

std::string change(const std::string& what, const std::string& name, int count, char kind = '*') {
  return std::string(1, kind) + "3\r\n$" + std::to_string(what.size()) + "\r\n" + what + "\r\n$" +
         std::to_string(name.size()) + "\r\n" + name + "\r\n:" + std::to_string(count) + "\r\n";
}

TEST(Channels, ASubscriberMayDoLittleElseInResp2) {
  resp::dialogue d;
  EXPECT_EQ(d.call({"SUBSCRIBE", "a", "b", "a"}),
            change("subscribe", "a", 1) + change("subscribe", "b", 2) + change("subscribe", "a", 2));
  EXPECT_EQ(d.call({"PING"}), "*2\r\n$4\r\npong\r\n$0\r\n\r\n");
  EXPECT_EQ(d.call({"GET", "k"}).substr(0, 27), "-ERR Can't execute 'get': o");
  EXPECT_EQ(d.call({"PSUBSCRIBE", "p*"}), change("psubscribe", "p*", 3));
  EXPECT_EQ(d.call({"UNSUBSCRIBE", "x"}), change("unsubscribe", "x", 3));
  EXPECT_EQ(d.call({"UNSUBSCRIBE"}), change("unsubscribe", "a", 2) + change("unsubscribe", "b", 1));
  EXPECT_EQ(d.call({"PUNSUBSCRIBE"}), change("punsubscribe", "p*", 0));
  EXPECT_EQ(d.call({"UNSUBSCRIBE"}), "*3\r\n$11\r\nunsubscribe\r\n$-1\r\n:0\r\n");
  EXPECT_EQ(d.call({"PING"}), "+PONG\r\n");
}

TEST(Channels, InResp3ASubscriberGoesOn) {
  resp::dialogue d;
  d.call({"HELLO", "3"});
  EXPECT_EQ(d.call({"SUBSCRIBE", "a"}), change("subscribe", "a", 1, '>'));
  EXPECT_EQ(d.call({"PING"}), "+PONG\r\n");
  EXPECT_EQ(d.call({"PUBSUB", "NUMSUB", "a", "b"}), "*4\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n:0\r\n");
  EXPECT_EQ(d.call({"PUBLISH", "a", "x"}), ":1\r\n");
  EXPECT_EQ(d.call({"RESET"}), "+RESET\r\n");
  EXPECT_EQ(d.call({"PUBSUB", "CHANNELS"}), "*0\r\n");
  EXPECT_EQ(d.call({"PUBLISH", "a", "x"}), ":0\r\n");
}

TEST(Channels, AreAllowedByPattern) {
  auto opts = resp::test_options();
  opts.cluster_now.stored = {{"app", "on nopass ~* +@all resetchannels &news:*"}};
  resp::dialogue d{opts};
  d.call({"AUTH", "app", "x"});
  EXPECT_EQ(d.call({"PUBLISH", "news:1", "x"}), ":0\r\n");
  auto no = "-NOPERM this user has no permissions to access one of the channels used as arguments\r\n";
  EXPECT_EQ(d.call({"PUBLISH", "other", "x"}), no);
  EXPECT_EQ(d.call({"SUBSCRIBE", "news:1", "other"}), no);
  EXPECT_EQ(d.call({"PSUBSCRIBE", "news:1*"}), no) << "only the user's own patterns";
  EXPECT_EQ(d.call({"PSUBSCRIBE", "news:*"}), change("psubscribe", "news:*", 1));
}

TEST(Channels, MessagesReachEverybodyWhoListens) {
  memory_backend backend;
  gateway g{resp::test_options(), backend};
  ASSERT_FALSE(g.start());
  test_client a(g.resp_port()), b(g.resp_port()), publisher(g.resp_port());
  auto subscribed = change("subscribe", "news", 1), by_pattern = change("psubscribe", "n*", 1);
  EXPECT_EQ(a.call(encoded({"SUBSCRIBE", "news"}), subscribed.size()), subscribed);
  EXPECT_EQ(b.call(encoded({"PSUBSCRIBE", "n*"}), by_pattern.size()), by_pattern);
  EXPECT_EQ(publisher.call(encoded({"PUBLISH", "news", "hi"}), 4), ":2\r\n");
  std::string message = "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\nhi\r\n";
  std::string of_pattern = "*4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$2\r\nhi\r\n";
  EXPECT_EQ(a.receive(message.size()), message);
  EXPECT_EQ(b.receive(of_pattern.size()), of_pattern);
  g.exchange().on_published("news", "hi", false); // At another node.
  EXPECT_EQ(a.receive(message.size()), message);
  EXPECT_EQ(backend.published, "news hi");
}

TEST(ChannelTable, LeavesOutOnlyPeersThatAreKnownToHaveNoSubscriber) {
  using resp::subscription;
  constexpr node_id plain{1}, by_pattern{2}, sharded{3}, idle{4};
  resp::channel_table table;
  table.set_at_peer(plain, subscription::channel, "news", 1);
  table.set_at_peer(by_pattern, subscription::pattern, "n*", 1);
  table.set_at_peer(sharded, subscription::shard, "news", 1);
  EXPECT_TRUE(table.unsubscribed_peers("other", false).empty()) << "their snapshots have not ended";
  for (auto peer : {plain, by_pattern, sharded, idle})
    table.set_complete(peer);
  EXPECT_EQ(table.unsubscribed_peers("news", false), (std::vector{sharded, idle}));
  EXPECT_EQ(table.unsubscribed_peers("news", true), (std::vector{plain, by_pattern, idle}));
  table.forget(idle);
  table.set_at_peer(plain, subscription::channel, "news", 0);
  EXPECT_EQ(table.unsubscribed_peers("news", false), (std::vector{plain, sharded}));
}

} // namespace
} // namespace crema::gateway::channels_test
