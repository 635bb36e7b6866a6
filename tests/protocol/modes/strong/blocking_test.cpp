// Pollers of blocked clients against one primary.
#include "base/text.hpp"
#include "commands/pops.hpp"
#include "protocol/modes/strong/blocking/blocked_clients.hpp"
#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace crema::protocol::strong::blocking_test {
namespace {

using namespace std::chrono_literals;

std::string text_of(const reply& x) {
  auto text = x.what == reply::kind::nil_array ? "nil" : x.text;
  for (const auto& item : x.items)
    text += (text.empty() ? "" : " ") + text_of(item);
  return text;
}

struct test_poller final : blocked_clients::outbox {
  explicit test_poller(uint64_t id) : clients(id, *this) {}
  void send(uint32_t number, blocked_clients::outgoing what) override {
    unsent.emplace_back(number, decode_request(what.encoded).value());
    ++sent;
    sent_to.push_back(what.to.partition);
  }
  bool has_left(uint64_t client) override { return left.contains(client); }
  vnode_id place_of(vnode_id home, std::string_view /*key*/) override { return successor.value_or(home); }
  void blocked(uint64_t /*client*/) override {}
  void end(uint64_t client, result<reply> outcome) override {
    EXPECT_TRUE(ended.emplace(client, outcome ? text_of(*outcome) : outcome.error().text).second);
  }
  void lost(vnode_id /*where*/, const std::string& why) override { losses.push_back(why); }

  blocked_clients clients;
  std::vector<std::string> losses;
  std::deque<std::pair<uint32_t, request>> unsent;
  std::vector<partition_id> sent_to;
  std::optional<vnode_id> successor;
  std::set<uint64_t> left;
  std::map<uint64_t, std::string> ended;
  bool is_cut_off = false; // Its requests do not arrive.
  size_t sent = 0;
};

TEST(BlockedAcrossPartitions, AnotherPartitionWakesTheClientAndHearsOfItsEnd) {
  test_poller x{1};
  auto answer_with = [&x](size_t i, const reply& told) { x.clients.on_reply(x.unsent.at(i).first, encode(told), {}); };
  wait_registration registered{5, 0, "home", {"blpop", "a", "b", "0"}, {{3, "old"}}};
  x.clients.run(7, {0, 1}, registered.command, {});
  answer_with(0, registered.to_reply());
  answer_with(2, reply::array_of(reply::bulk("new"))); // Partition 3 has another primary.
  registered.elsewhere = {{3, "new"}};
  answer_with(3, registered.to_reply());
  answer_with(4, reply::array_of(reply::bulk("new"), reply::integer(7)));
  answer_with(5, reply::array_of(reply::bulk("job")));
  std::string sent;
  for (size_t i = 0; i < x.sent; ++i)
    sent += x.unsent[i].second.commands[0][0].substr(3) + std::to_string(x.sent_to[i]) + " ";
  EXPECT_EQ(sent, "block1 await1 await3 block1 await3 block1 await3 unblock3 ");
  EXPECT_EQ(x.ended.at(7), "job");
}

TEST(BlockedAcrossPartitions, ClientsThatTimeOutTogetherAreCancelledTogether) {
  test_poller x{1};
  wait_registration registered{5, 2000, "home", {"blpop", "a", "b", "2"}, {{3, "other"}}};
  for (uint64_t client = 1; client <= 10; ++client) {
    x.clients.run(client, {0, 1}, registered.command, std::chrono::milliseconds{client});
    x.clients.on_reply(x.unsent.back().first, encode(registered.to_reply()), {});
  }
  x.unsent.clear();
  x.clients.on_time(x.clients.next_due().value());
  EXPECT_EQ(x.ended.size(), 10U);
  ASSERT_EQ(x.unsent.size(), 2U);
  EXPECT_EQ(decode_wait_order(x.unsent[1].second).value().more_clients.size(), 9U);
}

TEST(BlockedAcrossBuckets, AClientMovesToTheSuccessorWithItsTicketAndDeadline) {
  test_poller x{1};
  wait_registration registered{5, 2000, "old", {"xread", "block", "2000", "streams", "s", "7-1"}};
  x.clients.run(7, {0, 1}, {"xread", "block", "2000", "streams", "s", "$"}, {});
  x.clients.on_reply(x.unsent.at(0).first, encode(registered.to_reply()), {});
  x.clients.on_reply(x.unsent.at(1).first, fail(errc::moved, "sharded"), 1s);
  EXPECT_EQ(x.sent, 2U); // The gateway does not know the successor yet.
  x.successor = {1024, 3};
  x.clients.on_time(x.clients.next_due().value());
  EXPECT_EQ(x.sent_to.at(2), 3U);
  EXPECT_EQ(decode_wait_order(x.unsent.at(2).second).value().ticket.order, 5U);
  EXPECT_EQ(x.unsent.at(2).second.commands.back(), registered.command);
  x.clients.on_reply(x.unsent.at(2).first, encode(registered.to_reply()), 1100ms);
  x.clients.on_time(2s);
  EXPECT_EQ(x.ended.at(7), "nil");
}

TEST(BlockedAcrossBuckets, PushBacksMoveToTheSuccessorInTheirOrder) {
  test_poller x{1};
  x.clients.put_back({0, 1}, {"lpush", "q", "first"}, {});
  x.clients.put_back({0, 1}, {"lpush", "q", "second"}, {});
  x.successor = {1024, 3};
  x.clients.on_reply(x.unsent.at(0).first, fail(errc::moved, "sharded"), {});
  EXPECT_EQ(x.sent_to.at(1), 3U);
  EXPECT_EQ(x.unsent.at(1).second.commands.at(1).back(), "first");
  EXPECT_EQ(x.unsent.at(1).second.commands.at(2).back(), "second");
  EXPECT_TRUE(x.losses.empty());
}

class BlockedClients : public testing::Test, protected lone_primary {
protected:
  struct open_request {
    test_poller* from;
    uint32_t number;
    request what;
  };

  void pass(const std::vector<answer>& answers) {
    for (const auto& told : answers)
      if (auto found = open.extract(told.to.request))
        found.mapped().from->clients.on_reply(found.mapped().number, told.reply, now.time_since_epoch());
      else
        ++writers_answered;
  }

  /// The second poller's requests arrive first.
  void settle() {
    for (auto busy = true; busy;) {
      for (auto* poller : {&b, &a})
        for (; !poller->is_cut_off && !poller->unsent.empty(); poller->unsent.pop_front())
          open.emplace(send(poller->unsent.front().second),
                       open_request{poller, poller->unsent.front().first, poller->unsent.front().second});
      auto answers = commit();
      busy = !answers.empty();
      pass(answers);
    }
  }

  void block(test_poller& poller, uint64_t client, arguments command) {
    poller.clients.run(client, {}, std::move(command), now.time_since_epoch());
    settle();
  }

  void write(const arguments& command) {
    send({{command}, false, {}});
    settle();
  }

  void wait(std::chrono::milliseconds time) {
    for (auto end = now + time; now < end;) {
      now += 100ms;
      a.clients.on_time(now.time_since_epoch());
      b.clients.on_time(now.time_since_epoch());
      pass(tick());
      settle();
    }
  }

  /// As coordinators do, the open requests are sent to the next primary.
  void fail_over() {
    lead();
    for (auto& [id, x] : std::exchange(open, {}))
      x.from->unsent.emplace_back(x.number, x.what);
    settle();
  }

  test_poller a{1}, b{2};
  std::map<uint64_t, open_request> open;
  size_t writers_answered = 0;
};

using ends = std::map<uint64_t, std::string>;

TEST_F(BlockedClients, AreServedInTheirOrderAcrossPollersAndFailovers) {
  block(a, 1, {"blpop", "q", "0"});
  block(b, 2, {"blpop", "other", "q", "0"});
  block(a, 3, {"blpop", "q", "0"});
  block(b, 4, {"blpop", "q", "0"});
  fail_over();
  write({"rpush", "q", "x", "y", "z"});
  EXPECT_EQ(a.ended, (ends{{1, "q x"}, {3, "q z"}}));
  EXPECT_EQ(b.ended, (ends{{2, "q y"}}));
}

TEST_F(BlockedClients, HoldTheWritersReplyUntilTheirChainHasEnded) {
  block(a, 1, {"blmove", "first", "second", "left", "left", "0"});
  block(b, 2, {"blmove", "second", "third", "left", "left", "0"});
  b.is_cut_off = true;
  write({"rpush", "first", "x"});
  EXPECT_EQ(writers_answered, 0U);
  b.is_cut_off = false;
  settle();
  EXPECT_EQ(writers_answered, 1U);
  EXPECT_EQ(b.ended, (ends{{2, "x"}}));
}

TEST_F(BlockedClients, OfASilentPollerArePassedOverAndKeepTheirPlace) {
  block(a, 1, {"blpop", "q", "0"});
  block(a, 2, {"blpop", "q", "0"});
  block(b, 3, {"blpop", "q", "0"});
  block(b, 4, {"blpop", "q", "0"});
  a.is_cut_off = true;
  write({"rpush", "q", "x"});
  wait(1s);
  EXPECT_EQ(writers_answered, 1U);
  EXPECT_EQ(b.ended, (ends{{3, "q x"}}));
  a.is_cut_off = false;
  wait(100ms);
  write({"rpush", "q", "y"});
  EXPECT_EQ(a.ended, (ends{{1, "q y"}}));
}

TEST_F(BlockedClients, ThatHaveLeftTakeNoElement) {
  block(a, 1, {"blpop", "q", "0"});
  block(a, 2, {"blmpop", "0", "1", "q", "right", "count", "2"});
  a.left.insert(1);
  write({"rpush", "other", "x"});
  a.is_cut_off = true;
  write({"rpush", "q", "x"});
  a.is_cut_off = false;
  settle();
  EXPECT_EQ(a.ended, (ends{{1, "nil"}, {2, "q x"}})) << "the offer passes to the next client";

  const std::vector<std::pair<arguments, arguments>> pops{
      {{"brpop", "l", "0"}, {"rpush", "l", "x", "y", "z"}},
      {{"blmpop", "0", "1", "l", "left", "count", "2"}, {"rpush", "l", "x", "y", "z"}},
      {{"bzpopmin", "l", "0"}, {"zadd", "l", "0.1", "x", "2", "y", "3", "z"}},
      {{"bzmpop", "0", "1", "l", "max", "count", "2"}, {"zadd", "l", "1", "x", "2", "y", "3", "z"}}};
  uint64_t client = 10;
  for (const auto& [pop, push] : pops) {
    block(b, ++client, pop);
    b.is_cut_off = true;
    write(push);
    b.left.insert(client); // Its attempt is on the way.
    b.is_cut_off = false;
    settle();
    EXPECT_EQ(text_of(run({"sort", "l", "by", "nosort"})), "x y z") << pop[0];
    run({"del", "l"});
  }
}

TEST_F(BlockedClients, ThatAreNewStayAsideWhileAnOfferIsPassedOn) {
  block(a, 1, {"blpop", "q", "0"});
  block(a, 2, {"blpop", "q", "0"});
  a.is_cut_off = true;
  write({"rpush", "q", "job"});
  block(b, 3, {"blpop", "q", "0"});
  for (uint64_t client = 1; client <= 2; ++client) {
    request_budget budget;
    auto cancel = decode_request(encode_wait_order({wait_order::kind::cancel, {0, 1, client}})).value();
    EXPECT_FALSE(x.leading()->try_run({{}, {2, client}, cancel}, now_ms, now, budget));
    EXPECT_EQ(x.leading()->take_released().size(), client - 1);
  }
}

TEST_F(BlockedClients, TimeOutOnlyWhileNoAttemptIsOpen) {
  block(a, 1, {"blpop", "q", "0.3"});
  block(b, 2, {"blpop", "none", "0.3"});
  a.is_cut_off = true;
  write({"rpush", "q", "x"});
  wait(200ms);
  EXPECT_EQ(b.ended, ends{});
  wait(200ms);
  EXPECT_EQ(b.ended, (ends{{2, "nil"}}));
  a.is_cut_off = false;
  settle();
  EXPECT_EQ(a.ended, (ends{{1, "q x"}}));
}

TEST_F(BlockedClients, CauseNoRequestsOfTheirOwnWhileTheyWait) {
  for (uint64_t client = 1; client <= 1000; ++client)
    block(a, client, {"blpop", "q" + std::to_string(client % 10), "0"});
  auto before = a.sent;
  wait(60s);
  EXPECT_LE(a.sent - before, 20U);
  write({"rpush", "q1", "x"});
  EXPECT_EQ(a.ended, (ends{{1, "q1 x"}}));
}

TEST_F(BlockedClients, OfStreamsResolveTheirIdOnceAndShareAGroup) {
  run({"xadd", "s", "1-1", "f", "old"});
  run({"xgroup", "create", "s", "g", "$"});
  block(a, 1, {"xread", "block", "0", "streams", "s", "$"});
  block(a, 2, {"xreadgroup", "group", "g", "first", "block", "0", "streams", "s", ">"});
  block(b, 3, {"xreadgroup", "group", "g", "second", "block", "0", "streams", "s", ">"});
  lead();
  run({"xadd", "s", "2-1", "f", "new"}); // The new primary does not know of them yet.
  fail_over();
  EXPECT_EQ(a.ended.at(1), "s 2-1 f new");
  EXPECT_EQ(a.ended.size() + b.ended.size(), 2U);
  write({"del", "s"});
  EXPECT_EQ(a.ended.at(2), "NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option");
}

TEST_F(BlockedClients, IgnoreAKeyThatGetsAnotherType) {
  block(a, 1, {"blpop", "q", "0"});
  write({"set", "q", "text"});
  fail_over();
  write({"del", "q"});
  write({"rpush", "q", "x"});
  EXPECT_EQ(a.ended, (ends{{1, "q x"}}));
}

TEST_F(BlockedClients, SurviveAnOutageUnlessAnAttemptMayHavePopped) {
  block(a, 1, {"blpop", "q", "0"});
  auto fail_all = [this](const failure& why) {
    for (auto& [number, what] : std::exchange(a.unsent, {}))
      a.clients.on_reply(number, unexpected{why}, now.time_since_epoch());
  };
  a.is_cut_off = true;
  write({"rpush", "q", "x"});
  fail_all({errc::no_quorum, "refused"});
  EXPECT_EQ(a.ended, ends{});
  a.is_cut_off = false;
  wait(200ms);
  EXPECT_EQ(a.ended, (ends{{1, "q x"}}));
  block(a, 2, {"blpop", "q", "0"});
  a.is_cut_off = true;
  write({"rpush", "q", "y"});
  fail_all({errc::no_quorum, "lost", true});
  EXPECT_EQ(a.ended.at(2), "lost");
}

TEST_F(BlockedClients, RepeatAPushBackUntilItHasBeenDone) {
  a.is_cut_off = true;
  a.clients.put_back({}, {"lpush", "q", "second"}, now.time_since_epoch());
  a.clients.put_back({}, {"lpush", "q", "first"}, now.time_since_epoch());
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(a.unsent.size(), 1U);
    a.clients.on_reply(std::exchange(a.unsent, {}).front().first, fail(errc::no_quorum, "nothing was done"),
                       now.time_since_epoch());
    EXPECT_FALSE(a.clients.is_settled());
    wait(100ms);
  }
  a.is_cut_off = false;
  settle();
  EXPECT_TRUE(a.clients.is_settled());
  EXPECT_EQ(text_of(run({"lrange", "q", "0", "-1"})), "first second");
  EXPECT_EQ(a.losses, std::vector<std::string>{});
}

TEST_F(BlockedClients, ReportAPushBackThatCannotBeDone) {
  write({"set", "q", "string"});
  a.clients.put_back({}, {"lpush", "q", "x"}, now.time_since_epoch());
  settle();
  EXPECT_TRUE(a.clients.is_settled());
  ASSERT_EQ(a.losses.size(), 1U);
  EXPECT_EQ(a.losses[0].substr(0, 9), "WRONGTYPE");
}

TEST_F(BlockedClients, EveryPopCanBeUndone) {
  run({"rpush", "l", "a", "b", "c"});
  run({"sadd", "s", "a", "b", "c"});
  run({"zadd", "z", "-inf", "a", "0.1", "b", "3", "c"});
  auto content = [this] {
    return run(request{
        {{"lrange", "l", "0", "-1"}, {"sort", "s", "alpha"}, {"zrange", "z", "0", "-1", "withscores"}}, true, {}});
  };
  auto before = content();
  for (const auto* words :
       {"LPOP l", "lpop l 2", "rpop l", "rpop l 9", "blpop no l 0", "brpop l 0", "lmpop 2 no l left count 2",
        "lmpop 1 l right count 2", "blmpop 0 1 l left", "blmpop 0 1 l right count 3", "spop s", "spop s 2", "zpopmin z",
        "zpopmax z 2", "bzpopmin z 0", "bzpopmax no z 0", "zmpop 1 z min count 2", "bzmpop 0 1 z max"}) {
    SCOPED_TRACE(words);
    arguments pop;
    for (auto word : split(words))
      pop.emplace_back(word);
    EXPECT_TRUE(commands::data_commands().find_for(pop)->has(commands::flag::pops));
    auto popped = run(pop);
    ASSERT_FALSE(content() == before);
    run(commands::put_back_command(pop, popped));
    EXPECT_TRUE(content() == before);
  }
  for (const arguments& pop : {arguments{"lpop", "no"},
                               {"lpop", "l", "0"},
                               {"lpop", "s"},
                               {"zpopmin", "no"},
                               {"blpop", "no", "1"},
                               {"rpoplpush", "l", "m"},
                               {"blmove", "l", "m", "left", "left", "0"}})
    EXPECT_EQ(commands::put_back_command(pop, run(pop)), arguments{}) << pop[0];
}

} // namespace
} // namespace crema::protocol::strong::blocking_test
