#include "dialogue.hpp"

#include "base/glob.hpp"
#include "base/text.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/wire/command_table.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::connection_commands_test {
namespace {

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

TEST(ConnectionCommands, PingAndEchoAnswer) {
  dialogue d;
  EXPECT_EQ(d.call({"PING"}), "+PONG\r\n");
  EXPECT_EQ(d.call({"ping", "hi"}), "$2\r\nhi\r\n");
  EXPECT_EQ(d.call({"PING", "a", "b"}), "-ERR wrong number of arguments for 'ping' command\r\n");
  EXPECT_EQ(d.call({"ECHO", "a\r\nb"}), "$4\r\na\r\nb\r\n");
}

TEST(ConnectionCommands, QuitSaysGoodbyeAndTakesNothingMoreIn) {
  dialogue d;
  d.send_bytes(encoded({"QUIT"}) + encoded({"PING"}));
  EXPECT_EQ(d.heard(), "+OK\r\n");
  EXPECT_TRUE(d.talk.closing());
}

TEST(ConnectionCommands, HelloChoosesTheVersion) {
  dialogue d;
  EXPECT_EQ(d.call({"HELLO"}).substr(0, 5), "*14\r\n");
  auto reply = d.call({"HELLO", "3", "SETNAME", "me"});
  EXPECT_EQ(reply.substr(0, 4), "%7\r\n");
  EXPECT_TRUE(contains(reply, "$5\r\nproto\r\n:3\r\n"));
  EXPECT_EQ(d.call({"CLIENT", "GETNAME"}), "$2\r\nme\r\n");
  EXPECT_EQ(d.call({"HELLO"}).substr(0, 4), "%7\r\n");
  EXPECT_EQ(d.call({"HELLO", "2"}).substr(0, 5), "*14\r\n");
}

TEST(ConnectionCommands, HelloRefusesWhatItDoesNotKnow) {
  dialogue d;
  EXPECT_EQ(d.call({"HELLO", "4"}), "-NOPROTO unsupported protocol version\r\n");
  EXPECT_EQ(d.call({"HELLO", "3", "WHAT"}), "-ERR Syntax error in HELLO option 'WHAT'\r\n");
  EXPECT_EQ(d.call({"HELLO", "03"}), "-ERR Protocol version is not an integer or out of range\r\n");
  EXPECT_TRUE(contains(d.call({"HELLO", "3", "AUTH", "user", "secret"}), "-WRONGPASS"));
  EXPECT_EQ(d.call({"HELLO"}).substr(0, 5), "*14\r\n") << "still version 2";
}

TEST(ConnectionCommands, AuthKnowsTheUserWithoutPassword) {
  dialogue d;
  EXPECT_EQ(d.call({"AUTH", "default", "anything"}), "+OK\r\n");
  EXPECT_EQ(d.call({"AUTH", "somebody", "x"}), "-WRONGPASS invalid username-password pair or user is disabled.\r\n");
  EXPECT_TRUE(contains(d.call({"AUTH", "x"}), "-ERR AUTH <password> called without any password configured"));
  EXPECT_EQ(d.call({"AUTH", "a", "b", "c"}), "-ERR syntax error\r\n");
  EXPECT_EQ(d.call({"HELLO", "3", "AUTH", "default", "x", "SETNAME", "me"}).substr(0, 4), "%7\r\n");
}

TEST(ConnectionCommands, SelectTakesTheNameOrTheNumberOfABucket) {
  dialogue d;
  auto bucket = [&d](const std::string& name) {
    EXPECT_EQ(d.call({"SELECT", name}), "+OK\r\n");
    d.send({"GET", "k"});
    auto used = d.port.open.at(0).request.bucket;
    d.answer(0, {});
    d.heard();
    return used;
  };
  EXPECT_EQ(bucket("carts"), 1);
  EXPECT_EQ(bucket("0"), 0);
  EXPECT_EQ(bucket("1"), 1);
  EXPECT_EQ(bucket("default"), 0);
  EXPECT_EQ(d.call({"SELECT", "7"}), "-ERR DB index is out of range\r\n");
  EXPECT_EQ(d.call({"SELECT", "01"}), "-ERR DB index is out of range\r\n");
  EXPECT_EQ(d.call({"SELECT", "99999999999999999999"}), "-ERR DB index is out of range\r\n");
  EXPECT_EQ(d.call({"SELECT", "nope"}), "-ERR no such bucket 'nope'\r\n");
  EXPECT_EQ(d.call({"SELECT", ""}), "-ERR no such bucket ''\r\n");
}

TEST(ConnectionCommands, ABucketThatWasDroppedAndCreatedAgainIsFound) {
  for (const std::string chosen_by : {"carts", "1"}) {
    dialogue d;
    auto asked_of = [&d] {
      d.send({"GET", "k"});
      auto bucket = d.port.open.at(0).request.bucket;
      d.answer(0, {});
      d.heard();
      return bucket;
    };
    EXPECT_EQ(d.call({"SELECT", chosen_by}), "+OK\r\n");
    auto with = d.env.view();
    auto without = with;
    without.buckets.pop_back();
    d.env.set_view(without);
    EXPECT_EQ(asked_of(), 1) << "the node refuses it: nothing may go to another bucket";
    with.buckets.back().id = 7;
    d.env.set_view(with);
    EXPECT_EQ(asked_of(), 7) << "chosen by " << chosen_by;
  }
}

TEST(ConnectionCommands, ResetGoesBackToTheStart) {
  dialogue d;
  d.call({"HELLO", "3", "SETNAME", "me"});
  d.call({"SELECT", "1"});
  EXPECT_EQ(d.call({"RESET"}), "+RESET\r\n");
  EXPECT_EQ(d.call({"CLIENT", "GETNAME"}), "$-1\r\n");
  d.send({"GET", "k"});
  EXPECT_EQ(d.port.open.at(0).request.bucket, 0);
}

TEST(ServerCommands, InfoHasTheSectionsThatToolsRead) {
  dialogue d;
  auto info_with_keys = [&d](const std::vector<std::string>& args) {
    d.send(args);
    auto asked = d.port.take_question();
    auto text = with_keyspace(asked.as<keyspace_request>().info, d.env.view(), {{0, 12, 3, 4500}});
    asked.from->on_reply(asked.sequence, 0, value_reply(text));
    return d.heard();
  };
  auto all = info_with_keys({"INFO"});
  for (const auto* part : {"# Server\r\n", "redis_version:", "crema_version:1.2.3\r\n", "# Clients\r\n",
                           "connected_clients:", "# Stats\r\n", "total_commands_processed:1\r\n", "role:master",
                           "cluster_enabled:1", "crema_bucket_carts:db=1,conflict=siblings,n=3,r=2,w=2\r\n",
                           "# Keyspace\r\ndb0:keys=12,expires=3,avg_ttl=4500\r\n"})
    EXPECT_TRUE(contains(all, part)) << part;
  EXPECT_FALSE(contains(all, "db1:")) << "nobody knows how many keys it has";
  auto one = d.call({"INFO", "clients"});
  EXPECT_TRUE(contains(one, "# Clients"));
  EXPECT_FALSE(contains(one, "# Server"));
  d.call({"HELLO", "3"});
  EXPECT_EQ(info_with_keys({"INFO", "keyspace"})[0], '=');
}

TEST(ServerCommands, ClusterKeyslotHonoursHashTags) {
  dialogue d;
  EXPECT_EQ(d.call({"CLUSTER", "KEYSLOT", "123456789"}), ":12739\r\n");
  EXPECT_EQ(d.call({"CLUSTER", "KEYSLOT", "a{user}b"}), d.call({"CLUSTER", "KEYSLOT", "{user}"}));
  EXPECT_EQ(d.call({"CLUSTER", "FAILOVER"}), "-ERR This instance has cluster support disabled\r\n");
}

TEST(CommandTable, FindsEveryCommandInAnyCase) {
  for (const auto* x : subcommands_of(nullptr)) {
    EXPECT_EQ(find_command(x->name), x);
    EXPECT_EQ(find_command(to_upper(x->name)), x);
  }
  EXPECT_EQ(find_command(""), nullptr);
  EXPECT_EQ(find_command("ge"), nullptr);
  EXPECT_EQ(find_command(std::string(1000, 'g')), nullptr);
}

TEST(Glob, MatchesAsRedisDoes) {
  work_meter meter;
  auto glob_matches = [&meter](auto pattern, auto text) { return protocol::glob_matches(pattern, text, meter, true); };
  EXPECT_TRUE(glob_matches("*", ""));
  EXPECT_TRUE(glob_matches("*", "anything"));
  EXPECT_TRUE(glob_matches("a*c", "abbbc"));
  EXPECT_TRUE(glob_matches("A?c", "abC"));
  EXPECT_TRUE(glob_matches("[a-c]x", "bx"));
  EXPECT_TRUE(glob_matches("[^a-c]x", "dx"));
  EXPECT_TRUE(glob_matches("\\*", "*"));
  EXPECT_TRUE(glob_matches("*a*b*c", "xxaxxbxxcxxc"));
  EXPECT_FALSE(glob_matches("", "a"));
  EXPECT_FALSE(glob_matches("a", ""));
  EXPECT_FALSE(glob_matches("[^a-c]x", "bx"));
  EXPECT_FALSE(glob_matches("\\*", "a"));
  EXPECT_FALSE(glob_matches("a*c", "abcd"));
  EXPECT_FALSE(glob_matches("[a", "b"));
  EXPECT_FALSE(glob_matches("[", "b"));
}

} // namespace
} // namespace crema::gateway::resp::connection_commands_test
