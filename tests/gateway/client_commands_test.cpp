#include "dialogue.hpp"

#include "gateway/wire/command_table.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::client_commands_test {
namespace {

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

TEST(ClientCommands, TellAndTakeNames) {
  dialogue d;
  EXPECT_EQ(d.call({"CLIENT", "ID"}), ":1\r\n");
  EXPECT_EQ(d.call({"CLIENT", "SETNAME", "a b"}),
            "-ERR Client names cannot contain spaces, newlines or special characters.\r\n");
  EXPECT_EQ(d.call({"CLIENT", "SETNAME", "me"}), "+OK\r\n");
  EXPECT_EQ(d.call({"CLIENT", "SETINFO", "LIB-NAME", "redis-py"}), "+OK\r\n");
  EXPECT_EQ(d.call({"CLIENT", "SETINFO", "LIB-VER", "5.0"}), "+OK\r\n");
  EXPECT_EQ(d.call({"CLIENT", "NO-EVICT", "on"}), "+OK\r\n");
  EXPECT_EQ(d.call({"CLIENT", "NOPE"}), "-ERR unknown subcommand 'NOPE'. Try CLIENT HELP.\r\n");
  EXPECT_EQ(d.call({"CLIENT", "ID", "x"}), "-ERR wrong number of arguments for 'client|id' command\r\n");
  EXPECT_EQ(d.call({"CLIENT|ID"}).substr(0, 20), "-ERR unknown command");
}

TEST(ClientCommands, InfoHasTheFieldsOfRedisInItsOrder) {
  dialogue d;
  d.call({"CLIENT", "SETNAME", "me"});
  d.call({"CLIENT", "SETINFO", "LIB-NAME", "redis-py"});
  auto info = d.call({"CLIENT", "INFO"});
  size_t at = 0;
  for (const std::string part : {"id=1 addr=1.2.3.4:5 laddr=l fd=-1 name=me age=",
                                 " idle=0",
                                 " flags=N",
                                 " db=0",
                                 " sub=0",
                                 " psub=0",
                                 " ssub=0",
                                 " multi=-1",
                                 " qbuf=0",
                                 " qbuf-free=",
                                 " argv-mem=",
                                 " multi-mem=",
                                 " rbs=",
                                 " rbp=",
                                 " obl=",
                                 " oll=",
                                 " omem=",
                                 " tot-mem=",
                                 " events=",
                                 " cmd=client|info",
                                 " user=default",
                                 " redir=-1",
                                 " resp=2",
                                 " lib-name=redis-py",
                                 " lib-ver="}) {
    auto found = info.find(part, at);
    ASSERT_NE(found, std::string::npos) << part << " in " << info;
    at = found + part.size();
  }
}

TEST(ClientCommands, ListShowsAllClientsThatAreConnected) {
  dialogue d;
  {
    connection other(d.env, d.env.stats.of_thread(0), d.port, test_client(77, "other"));
    other.consume(encoded({"GET", "k"}));
    other.show_activity(0);
    EXPECT_TRUE(contains(d.call({"CLIENT", "LIST"}), "id=77 addr=other"));
    EXPECT_TRUE(contains(d.call({"CLIENT", "LIST", "ID", "77"}), " cmd=get "));
    EXPECT_FALSE(contains(d.call({"CLIENT", "LIST", "ID", "77"}), "id=1 "));
    EXPECT_EQ(d.call({"CLIENT", "LIST", "TYPE", "pubsub"}), "$0\r\n\r\n");
    d.port.open.clear();
  }
  EXPECT_FALSE(contains(d.call({"CLIENT", "LIST"}), "id=77"));
  EXPECT_EQ(d.call({"CLIENT", "LIST", "ID", "01"}), "-ERR Invalid client ID\r\n");
}

TEST(ClientCommands, KillNamesThoseThatAreToGo) {
  dialogue d;
  std::vector<uint64_t> closed;
  d.env.hooks.close_clients = [&closed](const auto& ids) { closed = ids; };
  connection other(d.env, d.env.stats.of_thread(0), d.port, test_client(77, "other"));
  EXPECT_EQ(d.call({"CLIENT", "KILL", "ADDR", "nobody"}), ":0\r\n");
  EXPECT_EQ(d.call({"CLIENT", "KILL", "nobody"}), "-ERR No such client\r\n");
  EXPECT_EQ(d.call({"CLIENT", "KILL", "TYPE", "replica"}), ":0\r\n");
  EXPECT_EQ(d.call({"CLIENT", "KILL", "TYPE", "normal", "ID"}), "-ERR syntax error\r\n");
  EXPECT_EQ(d.call({"CLIENT", "KILL", "ID", "0"}), "-ERR client-id should be greater than 0\r\n");
  EXPECT_TRUE(closed.empty());
  EXPECT_EQ(d.call({"CLIENT", "KILL", "TYPE", "normal"}), ":1\r\n") << "not oneself";
  EXPECT_EQ(closed, std::vector<uint64_t>{77});
  EXPECT_FALSE(d.talk.closing());
  EXPECT_EQ(d.call({"CLIENT", "KILL", "ID", "1", "SKIPME", "no"}), ":1\r\n");
  EXPECT_TRUE(d.talk.closing());
}

TEST(ClientCommands, AKillHoldsBeforeTheThreadOfTheClientHasClosedIt) {
  dialogue d;
  d.env.hooks.close_clients = [](const auto&) {};
  connection other(d.env, d.env.stats.of_thread(0), d.port, test_client(77, "other"));
  EXPECT_EQ(d.call({"CLIENT", "KILL", "ID", "77"}), ":1\r\n");
  other.consume(encoded({"SET", "k", "v"}));
  EXPECT_TRUE(d.port.open.empty());
  EXPECT_EQ(d.call({"CLIENT", "LIST"}).find("id=77"), std::string::npos);
}

TEST(ClientCommands, RepliesCanBeTurnedOff) {
  dialogue d;
  EXPECT_EQ(d.call({"CLIENT", "REPLY", "SKIP"}), "");
  EXPECT_EQ(d.call({"PING"}), "");
  EXPECT_EQ(d.call({"PING"}), "+PONG\r\n");
  EXPECT_EQ(d.call({"CLIENT", "REPLY", "OFF"}), "");
  d.send({"GET", "k"});
  d.send({"PING"});
  d.answer(0, value_reply("v"));
  EXPECT_EQ(d.heard(), "");
  EXPECT_EQ(d.call({"CLIENT", "REPLY", "ON"}), "+OK\r\n");
  EXPECT_EQ(d.call({"CLIENT", "REPLY", "what"}), "-ERR syntax error\r\n");
}

} // namespace
} // namespace crema::gateway::resp::client_commands_test
