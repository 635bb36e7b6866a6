#include "dialogue.hpp"
#include "gateway/resp/busy_watch.hpp"
#include "memory_backend.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace crema::gateway::resp::busy_scripts_test {
namespace {

const std::string ok = "+OK\r\n", pong = "+PONG\r\n", not_busy = "-NOTBUSY No scripts in execution right now.\r\n";

std::string busy(bool is_function) { return "-BUSY " + std::string{long_scripts::busy_text(is_function)} + "\r\n"; }

options options_of(uint32_t node, bool in_one_partition = true) {
  auto opts = test_options();
  opts.self = node_id{node};
  opts.cluster_now.buckets[0].mode = protocol::bucket_mode::strong;
  opts.cluster_now.buckets[0].in_one_partition = in_one_partition;
  return opts;
}

/// Lists a busy script at the node, as a shard and the busy_watch do.
long_scripts::script_ptr start_script(environment& env, bool is_function = false, const char* keys = "0") {
  auto script =
      std::make_shared<long_scripts::script>(vnode_id{}, is_function, commands::arguments{"fcall", "slow", keys});
  script->is_busy = true;
  env.opts().scripts->add(script);
  env.peers.share_busy_scripts(env.opts().scripts->all());
  return script;
}

void end_script(environment& env, const long_scripts::script_ptr& script) {
  env.opts().scripts->remove(script);
  env.peers.share_busy_scripts(env.opts().scripts->all());
}

TEST(BusyScripts, RefuseWritesScriptsAndPingOfTheirBucket) {
  dialogue d{options_of(0)};
  auto script = start_script(d.env);
  EXPECT_EQ(d.call({"SET", "k", "v"}), busy(false));
  EXPECT_EQ(d.call({"EVAL", "return 1", "0"}), busy(false));
  EXPECT_EQ(d.call({"PING"}), busy(false));
  EXPECT_EQ(d.call({"CONFIG", "GET", "nothing"}), "*0\r\n");
  EXPECT_EQ(d.call({"SELECT", "1"}), ok);
  EXPECT_EQ(d.call({"PING"}), pong);
  EXPECT_EQ(d.call({"SELECT", "0"}), ok);
  end_script(d.env, script);
  EXPECT_EQ(d.call({"PING"}), pong);
  start_script(d.env);
  d.send({"GET", "k"});
  EXPECT_EQ(d.port.open.size(), 1U);
}

TEST(BusyScripts, FailThePingOfAShardedBucketOnlyIfTheyDeclareNoKeys) {
  dialogue d{options_of(0, false)};
  auto keyless = start_script(d.env);
  EXPECT_EQ(d.call({"PING"}), busy(false));
  end_script(d.env, keyless);
  start_script(d.env, false, "1");
  EXPECT_EQ(d.call({"PING"}), pong);
  start_script(d.env);
  d.send({"SET", "k", "v"});
  EXPECT_EQ(d.port.open.size(), 1U) << "its primary decides";
}

TEST(BusyScripts, DoNotFailThePingOfASentinelClient) {
  dialogue d{options_of(0)};
  start_script(d.env);
  d.call({"SENTINEL", "MYID"});
  EXPECT_EQ(d.call({"PING"}), pong);
}

TEST(BusyScripts, AbortTransactions) {
  dialogue d{options_of(0)};
  auto script = start_script(d.env);
  EXPECT_EQ(d.call({"MULTI"}), ok);
  EXPECT_EQ(d.call({"EXEC"}), "-EXECABORT Transaction discarded because of: " + busy(false).substr(1));
  EXPECT_EQ(d.call({"MULTI"}), ok);
  EXPECT_EQ(d.call({"GET", "k"}), busy(false));
  end_script(d.env, script);
  EXPECT_EQ(d.call({"EXEC"}), "-EXECABORT Transaction discarded because of previous errors.\r\n");
}

TEST(BusyScripts, DoNotRefuseTheirOwnClient) {
  dialogue d{options_of(0)};
  d.send({"EVAL", "slow", "0"});
  start_script(d.env);
  EXPECT_EQ(d.call({"PING"}), "");
  d.answer(0, value_reply(protocol::strong::encode(commands::reply::integer(7))));
  EXPECT_EQ(d.heard(), ":7\r\n" + pong) << "the reply has overtaken the news of the script's end";
  EXPECT_FALSE(d.env.busy.busy_text(0, busy_scripts::grace_us).empty());
}

TEST(BusyScripts, AreKilledByTheCommandOfTheirKind) {
  dialogue d{options_of(0)};
  EXPECT_EQ(d.call({"SELECT", "1"}), ok);
  auto function = start_script(d.env, true);
  function->is_busy = false;
  EXPECT_EQ(d.call({"FUNCTION", "KILL"}), not_busy);
  function->is_busy = true;
  EXPECT_EQ(d.call({"SCRIPT", "KILL"}), busy(true));
  EXPECT_FALSE(function->is_killed);
  EXPECT_EQ(d.call({"FUNCTION", "KILL"}), ok);
  EXPECT_TRUE(function->is_killed);
}

TEST(BusyScripts, AreHiddenFromAUserOfOtherBuckets) {
  auto opts = options_of(0);
  opts.cluster_now.stored = {{"default", "on nopass ~* &* +@all bucket:carts"}};
  dialogue d{opts};
  auto function = start_script(d.env, true);
  EXPECT_EQ(d.call({"FUNCTION", "KILL"}), not_busy);
  EXPECT_EQ(d.call({"FUNCTION", "STATS"}).find("slow"), std::string::npos);
  EXPECT_FALSE(function->is_killed);
}

TEST(BusyScripts, AreFoundByTheWatchWhichThenRests) {
  environment env{options_of(0)};
  boost::asio::io_context loop;
  busy_watch watch{env, loop};
  loop.run();
  auto script = std::make_shared<long_scripts::script>(vnode_id{}, false);
  env.opts().scripts->add(script);
  loop.restart();
  loop.run_one();
  EXPECT_TRUE(env.busy.empty());
  script->is_busy = true;
  loop.run_one();
  EXPECT_FALSE(env.busy.empty());
  env.opts().scripts->remove(script);
  loop.run(); // Returns only if the watch stops polling.
  EXPECT_TRUE(env.busy.empty());
}

struct note_backend : memory_backend {
  void send_note(node_id /*to*/, std::string note) override { notes.push_back(std::move(note)); }
  std::deque<std::string> notes;
};

/// A client of node 0, whose peer is the primary.
struct BusyPeer : testing::Test {
  BusyPeer() {
    d.env.peers.connect(own_notes);
    primary.peers.connect(primary_notes);
  }

  void link() {
    d.env.peers.on_peers({{node_id{1}, true}});
    primary.peers.on_peers({{node_id{0}, true}});
    deliver();
  }

  void deliver() {
    while (!own_notes.notes.empty() || !primary_notes.notes.empty()) {
      for (const auto& note : std::exchange(own_notes.notes, {}))
        primary.peers.on_note(node_id{0}, note);
      for (const auto& note : std::exchange(primary_notes.notes, {}))
        d.env.peers.on_note(node_id{1}, note);
    }
  }

  note_backend own_notes, primary_notes;
  dialogue d{options_of(0)};
  environment primary{options_of(1)};
};

TEST_F(BusyPeer, TellsTheBeginningAndTheEndOfAScript) {
  link();
  auto function = start_script(primary, true);
  deliver();
  EXPECT_EQ(d.call({"PING"}), busy(true));
  EXPECT_NE(d.call({"FUNCTION", "STATS"}).find("name\r\n$4\r\nslow\r\n$7\r\ncommand\r\n*3\r\n"), std::string::npos);
  end_script(primary, function);
  deliver();
  EXPECT_EQ(d.call({"PING"}), pong);
}

TEST_F(BusyPeer, TellsANewLinkAndIsForgottenWithIt) {
  start_script(primary);
  link();
  EXPECT_EQ(d.call({"PING"}), busy(false));
  d.env.peers.on_peers({});
  EXPECT_EQ(d.call({"PING"}), pong);
}

TEST_F(BusyPeer, RepairsALostNote) {
  link();
  auto script = start_script(primary);
  deliver();
  end_script(primary, script);
  primary_notes.notes.clear();
  primary.peers.on_tick();
  deliver();
  EXPECT_EQ(d.call({"PING"}), pong);
}

TEST_F(BusyPeer, KillsForAClientOfAnotherNode) {
  link();
  auto script = start_script(primary);
  d.send({"SCRIPT", "KILL"});
  auto asked = d.port.take_question();
  uint64_t killed = 0;
  d.env.peers.ask(asked.as<peer_request>(), [&killed](const client_findings& found) { killed = found.count; });
  deliver();
  EXPECT_TRUE(script->is_killed);
  asked.from->on_reply(asked.sequence, 0, count_reply(killed));
  EXPECT_EQ(d.heard(), ok);
}

TEST_F(BusyPeer, IsNotAskedToKillIfItHasNeverToldItsScripts) {
  d.env.peers.on_peers({{node_id{1}, true}});
  EXPECT_EQ(d.call({"SCRIPT", "KILL"}), not_busy);
}

} // namespace
} // namespace crema::gateway::resp::busy_scripts_test
