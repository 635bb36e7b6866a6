// What a drained node tells clients for Redis Cluster, and how it tells them from plain ones.
#include "tests/gateway/conditions.hpp"
#include "tests/gateway/dialogue.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::redirection_test {
namespace {

using words = std::vector<std::string>;

constexpr auto moved_k = "-MOVED 7629 h2:2\r\n";
constexpr auto drained = "-DRAINED n1 takes no requests now: ask n2\r\n";

options two_owners() {
  auto opts = test_options();
  opts.cluster_now.nodes = {{"n1", "h1", 1, node_id{1}}, {"n2", "h2", 2, node_id{2}}};
  opts.cluster_now.copies = 2;
  for (uint32_t p = 0; p < opts.partitions; ++p)
    opts.cluster_now.owners.insert(opts.cluster_now.owners.end(), {0, 1});
  return opts;
}

class Redirection : public testing::Test {
protected:
  Redirection() {
    condition.shunned = {node_id{1}};
    first.call({"CLUSTER", "SLOTS"});
    first.env.set_condition(condition);
  }

  /// Opens a connection, by default after the drain and from the host that has read the slots.
  void connect(const std::string& library = "", bool late = true, const std::string& address = "1.2.3.4:6") {
    auto info = test_client(first.env.clients.next_id(), address);
    info.library = library;
    info.late = late;
    talk.emplace(first.env, first.env.stats.of_thread(0), first.port, info);
  }
  std::string call(const words& command) {
    talk->consume(encoded(command));
    std::string heard{talk->unsent()};
    talk->sent(heard.size());
    return heard;
  }
  void read_slots_with(const std::string& library) {
    connect(library);
    call({"CLUSTER", "SLOTS"});
  }

  protocol::node_condition condition = drained_for("n2");
  dialogue first{two_owners()};
  std::optional<connection> talk;
};

TEST_F(Redirection, MovesEveryKindOfCommandWithAKeyAndStaysOpen) {
  connect();
  for (const auto& command : {words{"GET", "k"}, words{"BLPOP", "k", "0"}, words{"EVAL", "return 1", "1", "k"},
                              words{"WATCH", "k"}, words{"SSUBSCRIBE", "k"}, words{"PUBLISH", "k", "x"}}) {
    EXPECT_EQ(call(command), moved_k) << command[0];
    EXPECT_FALSE(talk->closing() || talk->has_done_its_work()) << command[0];
  }
  EXPECT_TRUE(first.port.open.empty());
  EXPECT_EQ(call({"GET"}), "-ERR wrong number of arguments for 'get' command\r\n");
}

TEST_F(Redirection, NamesOnlyTheOtherNodeToAnyClient) {
  connect("new", true, "5.6.7.8:9");
  auto slots = call({"CLUSTER", "SLOTS"});
  EXPECT_NE(slots.find("h2"), std::string::npos);
  EXPECT_EQ(slots.find("h1"), std::string::npos);
}

TEST_F(Redirection, LeavesOutOtherHostsLibrariesAndDbsAndHealthChecks) {
  connect("", true, "1.2.3.40:6");
  EXPECT_EQ(call({"GET", "k"}), drained);
  connect("", true, "1.2.3.40:6");
  EXPECT_EQ(call({"HELLO", "3"}), drained);
  connect("another");
  EXPECT_EQ(call({"HELLO", "3"}).front(), '%') << "the library is named only afterwards";
  EXPECT_EQ(call({"GET", "k"}), drained);
  for (const auto& command : {words{"SELECT", "1"}, words{"PING"}, words{"KV.READY"}}) {
    connect();
    EXPECT_EQ(call(command), drained) << command[0];
    EXPECT_TRUE(talk->closing());
  }
}

TEST_F(Redirection, DoesNotTakeAnOperatorsListOfNodesForAClient) {
  connect("", true, "5.6.7.8:9");
  call({"CLUSTER", "NODES"});
  EXPECT_EQ(call({"GET", "k"}), drained);
  connect("Lettuce");
  call({"CLUSTER", "NODES"});
  EXPECT_EQ(call({"GET", "k"}), moved_k);
}

TEST_F(Redirection, ServesAnOlderConnectionUnlessItIsOfNodeRedis) {
  connect("", false);
  EXPECT_EQ(call({"GET", "k"}), "");
  first.port.answer(0, value_reply("v"));
  EXPECT_TRUE(talk->has_done_its_work());
  read_slots_with("node-redis");
  connect("node-redis", false);
  EXPECT_TRUE(talk->redirects().keeps_idle());
  EXPECT_EQ(call({"GET", "k"}), moved_k);
  EXPECT_FALSE(talk->redirects().keeps_idle());
}

TEST_F(Redirection, MovesPopsOfAnOlderConnectionWhenTheNodeLeaves) {
  condition.leaves = true;
  first.env.set_condition(condition);
  connect("", false);
  EXPECT_EQ(call({"LPOP", "k"}), moved_k);
}

TEST_F(Redirection, KeepsASubscriberUntilTheNodeLeaves) {
  read_slots_with("node-redis");
  talk->client().subscribe(subscription::channel, "news", true);
  EXPECT_TRUE(talk->redirects().keeps_idle());
  condition.leaves = true;
  first.env.set_condition(condition);
  EXPECT_FALSE(talk->redirects().keeps_idle());
  connect("node-redis");
  EXPECT_EQ(call({"SUBSCRIBE", "k"}), moved_k);
}

TEST_F(Redirection, ServesCommandsWithoutKeysUnlessTheyMayHang) {
  read_slots_with("redis-py");
  EXPECT_EQ(call({"PING"}), "+PONG\r\n");
  condition.fault.steps_aside = true;
  first.env.set_condition(condition);
  EXPECT_EQ(call({"GET", "k"}), moved_k);
  EXPECT_EQ(call({"COMMAND", "GETKEYS", "GET", "k"}), "*1\r\n$1\r\nk\r\n");
  EXPECT_EQ(call({"ECHO", "k"}), "$1\r\nk\r\n");
  EXPECT_EQ(call({"DBSIZE"}), "");
  EXPECT_TRUE(talk->closing());
}

TEST_F(Redirection, NeverNamesANodeThatRefusesClients) {
  condition.shunned.insert(node_id{2});
  first.env.set_condition(condition);
  connect();
  EXPECT_EQ(call({"GET", "k"}), drained);
}

TEST(SlotReaders, ReachAPeerAndForgetTheOldestBeyondTheLimit) {
  auto at = [](size_t i) { return test_client(1, "host" + std::to_string(i) + ":1"); };
  slot_readers own, of_peer;
  for (size_t i = 0; i <= slot_readers::origins_max; ++i)
    own.add(at(i), "");
  EXPECT_EQ(own.add(at(1), ""), "");
  of_peer.learn(own.encoded() + "rest");
  EXPECT_FALSE(of_peer.has(at(0)));
  EXPECT_TRUE(of_peer.has(at(1)));
  EXPECT_TRUE(of_peer.has(at(slot_readers::origins_max)));
  auto other_user = at(1);
  other_user.user = "shop";
  EXPECT_FALSE(of_peer.has(other_user));
  EXPECT_TRUE(of_peer.has_host_of(other_user));
}

TEST(SlotReaders, KnowAClientOnLoopbackByTheAddressOfItsNodeToo) {
  slot_readers readers;
  readers.add(test_client(1, "[::1]:5"), "fd00::1");
  EXPECT_TRUE(readers.has(test_client(2, "[fd00::1]:6")));
}

} // namespace
} // namespace crema::gateway::resp::redirection_test
