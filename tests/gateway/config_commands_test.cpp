#include "dialogue.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::config_commands_test {
namespace {

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

TEST(ConfigCommands, GetMatchesPatterns) {
  dialogue d;
  EXPECT_EQ(d.call({"CONFIG", "GET", "save"}), "*2\r\n$4\r\nsave\r\n$3\r\n1 1\r\n");
  EXPECT_EQ(d.call({"CONFIG", "GET", "append?nly", "SAVE"}),
            "*4\r\n$4\r\nsave\r\n$3\r\n1 1\r\n$10\r\nappendonly\r\n$3\r\nyes\r\n");
  EXPECT_EQ(d.call({"CONFIG", "GET", "nothing"}), "*0\r\n");
  d.call({"HELLO", "3"});
  EXPECT_EQ(d.call({"CONFIG", "GET", "appendonly"}), "%1\r\n$10\r\nappendonly\r\n$3\r\nyes\r\n");
  EXPECT_EQ(d.call({"CONFIG", "GET"}), "-ERR wrong number of arguments for 'config|get' command\r\n");
}

TEST(ConfigCommands, SetChangesTheLogLevelAndNothingElse) {
  auto opts = test_options();
  const auto& level = test_facts::of(opts).level;
  dialogue d(opts);
  EXPECT_EQ(d.call({"CONFIG", "SET", "loglevel", "debug"}), "+OK\r\n");
  EXPECT_EQ(d.call({"CONFIG", "GET", "loglevel"}), "*2\r\n$8\r\nloglevel\r\n$5\r\ndebug\r\n");
  EXPECT_EQ(d.call({"CONFIG", "SET", "loglevel", "warning"}), "+OK\r\n") << "Redis' name of it";
  EXPECT_EQ(level, "warn");
  EXPECT_TRUE(contains(d.call({"CONFIG", "SET", "loglevel", "loud"}), "-ERR CONFIG SET failed"));
  EXPECT_TRUE(contains(d.call({"CONFIG", "SET", "tcp-keepalive", "1"}), "it is '300' in crema"));
  EXPECT_EQ(level, "warn");
}

TEST(ConfigCommands, SetTakesAllOrNothing) {
  dialogue d;
  EXPECT_EQ(d.call({"CONFIG", "SET", "slowlog-max-len", "7", "slowlog-log-slower-than", "010"}),
            "-ERR CONFIG SET failed (possibly related to argument 'slowlog-log-slower-than') - argument couldn't be "
            "parsed into an integer\r\n");
  EXPECT_EQ(d.env.logs.slow.entries_max, 128U);
  EXPECT_EQ(d.call({"CONFIG", "SET", "slowlog-max-len", "7", "slowlog-log-slower-than", "-1"}), "+OK\r\n");
  EXPECT_EQ(d.env.logs.slow.entries_max, 7U);
  EXPECT_EQ(d.call({"CONFIG", "GET", "slowlog-log*"}), "*2\r\n$23\r\nslowlog-log-slower-than\r\n$2\r\n-1\r\n");
  EXPECT_TRUE(contains(d.call({"CONFIG", "SET", "slowlog-max-len", "-1"}), "must be between 0 and"));
  EXPECT_TRUE(contains(d.call({"CONFIG", "SET", "loglevel", "info", "LOGLEVEL", "info"}), "duplicate parameter"));
}

TEST(ConfigCommands, ScriptTimesAreSettingsOfTheCluster) {
  auto opts = test_options();
  opts.cluster_now.settings =
      std::make_shared<const protocol::ring_settings>(protocol::ring_settings{}.with({{"busy-reply-threshold", "10"}}));
  dialogue d{opts};
  EXPECT_EQ(d.call({"CONFIG", "GET", "lua-time-limit"}), "*2\r\n$14\r\nlua-time-limit\r\n$2\r\n10\r\n");
  EXPECT_TRUE(contains(d.call({"CONFIG", "GET", "script-cpu-limit"}), "60000"));
  EXPECT_TRUE(contains(d.call({"CONFIG", "SET", "script-cpu-limit", "0"}), "must be between 1 and"));
  d.send({"CONFIG", "SET", "lua-time-limit", "10"});
  auto same = d.confirm_ring();
  EXPECT_TRUE(same.as<user_update>().prepare().changes.empty());
  d.store_change(same);
  EXPECT_EQ(d.heard(), "+OK\r\n");
  d.send({"CONFIG", "SET", "lua-time-limit", "5000", "script-cpu-limit", "7"});
  auto asked = d.confirm_ring();
  auto changes = asked.as<user_update>().prepare().changes;
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[0].name + "=" + changes[0].after, "busy-reply-threshold=") << "the default is not stored";
  EXPECT_EQ(changes[1].name + "=" + changes[1].after, "script-cpu-limit=7");
}

TEST(ConfigCommands, AnOutdatedChangeOfTheClusterIsRepeated) {
  dialogue d;
  d.send({"CONFIG", "SET", "script-cpu-limit", "7"});
  auto outdated = d.confirm_ring();
  d.talk.on_reply(outdated.sequence, outdated.part, error_reply(errc::stale_epoch));
  auto again = d.confirm_ring();
  EXPECT_EQ(again.as<user_update>().prepare().changes.size(), 1U);
  d.store_change(again);
  EXPECT_EQ(d.heard(), "+OK\r\n");
}

TEST(ConfigCommands, OlderMembersDoNotFailARaisedThreshold) {
  dialogue d;
  auto refused = [&d](const char* ms) {
    d.send({"CONFIG", "SET", "busy-reply-threshold", ms});
    d.talk.on_reply(d.port.take_question().sequence, 0, error_reply(errc::bad_request, "n2 is too old"));
    return d.heard();
  };
  EXPECT_EQ(refused("60000"), "+OK\r\n");
  EXPECT_EQ(refused("10"), "-ERR n2 is too old\r\n");
}

TEST(ConfigCommands, WhatASettingIsAnywayItMayBeSetTo) {
  dialogue d;
  EXPECT_EQ(d.call({"CONFIG", "SET", "maxmemory-policy", "noeviction", "save", ""}), "+OK\r\n");
  EXPECT_EQ(d.call({"CONFIG", "SET", "appendonly", "no"}), "+OK\r\n");
  EXPECT_TRUE(contains(d.call({"CONFIG", "GET", "appendonly"}), "yes"));
  EXPECT_TRUE(contains(d.call({"CONFIG", "SET", "appendfsync", "always"}), "durability=fsync"));
  EXPECT_TRUE(contains(d.call({"CONFIG", "SET", "activedefrag", "yes"}), "-ERR Unknown option"));
  EXPECT_TRUE(contains(d.call({"CONFIG", "REWRITE"}), "-ERR CONFIG REWRITE is not available"));
}

} // namespace
} // namespace crema::gateway::resp::config_commands_test
