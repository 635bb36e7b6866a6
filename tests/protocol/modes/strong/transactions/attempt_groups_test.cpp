// Requests that share attempts. The keys a, b, c and d are in the partitions 0 to 3, and home is partition 0.
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/transactions/hot_keys.hpp"
#include "tests/commands/random_commands.hpp"
#include "tests/protocol/modes/strong/transactions/sharded_bucket.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::attempt_groups_test {
namespace {

using std::chrono::milliseconds;
using step = transaction_message::kind;

request multi(std::vector<arguments> all) { return {std::move(all), true, {}}; }

class AttemptGroups : public testing::Test {
protected:
  static request_id id(uint64_t number) { return {1, number}; }
  void add(uint64_t number, attempt_groups::key_hashes keys) { groups.add({id(number), std::move(keys)}); }
  size_t gather(uint64_t number) { return groups.gather(id(number), false, {}).value().size(); }

  attempt_groups groups;
};

TEST_F(AttemptGroups, AKeyThatStaysUnchangedCostsNoCommit) {
  add(1, {10, 20});
  EXPECT_EQ(gather(1), 0U);
  add(2, {10, 30});
  add(3, {20});
  groups.narrow(id(1), {20}, {});
  EXPECT_EQ(groups.take_released(), std::vector{id(2)});
  EXPECT_EQ(groups.leader_of(id(3)), id(1));
}

TEST_F(AttemptGroups, ALineWaitsBrieflyForTheClientsThatItHasAnswered) {
  for (auto all_return : {false, true}) {
    groups = {};
    add(1, {10, 20});
    add(2, {20});
    EXPECT_EQ(gather(1), 1U);
    EXPECT_EQ(groups.narrow(id(1), {10, 20}, {}), 20U);
    groups.finish(id(1), position{1, 1});
    groups.on_committed({1, 1}, lease_instant{milliseconds{9}});
    add(3, {20});
    EXPECT_FALSE(groups.leader_of(id(3)));
    EXPECT_EQ(groups.next_due(), lease_instant{milliseconds{12}});
    all_return ? add(4, {20}) : groups.on_committed({1, 1}, lease_instant{milliseconds{12}});
    EXPECT_EQ(groups.take_released(), std::vector{id(3)});
  }
}

TEST_F(AttemptGroups, ALoneClientNeverWaitsAndAGroupIsBounded) {
  add(1, {10});
  gather(1);
  groups.finish(id(1), position{1, 1});
  EXPECT_FALSE(groups.has_pauses());
  for (uint64_t i = 2; i < 1000; ++i)
    add(i, {10});
  EXPECT_EQ(gather(2) + 1, attempt_groups::members_max());
}

TEST(HotKeys, TheMostUsedHintedKeyThatARequestWritesIsChosenForAWhile) {
  hot_keys hints;
  auto choice = [&hints](const arguments& args, int second = 0) {
    auto what = multi({args});
    const auto* key = hints.choose(what, std::chrono::seconds{second});
    return key != nullptr ? *key : "";
  };
  for (const auto* key : {"total", "x", "y"})
    hints.add(hash_of_key(key), {});
  EXPECT_EQ(choice({"del", "x", "y"}), choice({"del", "y", "x"}));
  for (int i = 0; i < 10; ++i)
    EXPECT_EQ(choice({"del", "order", "total"}), "total");
  EXPECT_EQ(choice({"del", "x", "total", "y"}), "total");
  EXPECT_EQ(choice({"copy", "total", "order"}), "");
  EXPECT_EQ(choice({"del", "order", "total"}, 10), "");
}

TEST(HotKeys, AKeyThatBeginsToRecurIsPresumedHotForAMoment) {
  hot_keys hints;
  for (int ms = 0; ms < 1000; ms += 50) {
    auto order = "order:" + std::to_string(ms);
    auto what = multi({{"get", "price"}, {"incr", order}, {"persist", order}, {"incr", "total"}});
    const auto* key = hints.choose(what, milliseconds{ms});
    EXPECT_EQ(key != nullptr ? *key : "", ms > 0 && ms < 500 ? "total" : "") << ms;
  }
}

TEST(HotKeys, OnlyKeysInChangingCombinationsTakeTheCommonHome) {
  hot_keys hints;
  auto is_common = [&hints](const char* first, const char* second, int ms = 0, bool needs_own_key = false) {
    return hints.choose(multi({{"del", first, second}}), milliseconds{ms}, needs_own_key) == &hot_keys::common_home;
  };
  for (const auto* key : {"x", "y", "z", "sum", "count"})
    hints.add(hash_of_key(key), {});
  for (int i = 0; i < 10; ++i) {
    is_common("x", "y");
    is_common("y", "z");
    is_common("z", "x");
    EXPECT_FALSE(is_common("sum", "count"));
  }
  EXPECT_TRUE(is_common("x", "new"));
  EXPECT_TRUE(is_common("new", "newer"));
  EXPECT_FALSE(is_common("x", "y", 0, true));
  EXPECT_FALSE(is_common("x", "y", 10'000));
}

class GroupedRequests : public testing::Test, public sharded_bucket {
protected:
  void TearDown() override {
    release();
    for (partition_id at = 0; at < partitions; ++at) {
      EXPECT_EQ(primary_of(at).driver().attempts(), 0U) << at;
      EXPECT_EQ(parts.at(at).audit().fault, "") << at;
    }
  }

  void release() {
    holds = nullptr;
    busy.reset();
    settle();
  }
  uint64_t grouped() { return parts[0].x.take_tally().grouped; }
  request count() const { return multi({{"incr", b}, {"incr", c}}); }
  int64_t count_of(uint64_t number) const { return replies.at(number).items.at(0).number; }
  /// The first of four requests commits alone, and the other three wait for their votes.
  void stall_group() {
    holds = [](const transaction_message& m) { return m.what == step::vote && m.attempt.number > 1; };
    for (int i = 0; i < 4; ++i)
      send(count());
    settle();
    EXPECT_EQ(replies.size(), 1U);
  }
  uint64_t pop(uint64_t client, uint64_t order = wait_ticket::newcomer) {
    wait_order what{wait_order::kind::attempt, {order, client, client}};
    return send(decode_request(encode_wait_order(what, {"blpop", a, b, "0"})).value());
  }

  const std::string a = key_at(0), b = key_at(1), c = key_at(2), d = key_at(3);
};

TEST_F(GroupedRequests, GetTheRepliesOfOnePartition) {
  lone_primary whole;
  commands::random_commands forms{1, whole.now_ms};
  arguments push{"rpush", c};
  push.resize(40, std::string(200, '.'));
  std::vector<arguments> on_pages{push, push, {"rename", c, d}, {"lpop", d, "30"}, {"copy", d, c}, {"dbsize"}};
  std::mt19937 random{1};
  for (int round = 0; round < 20; ++round) {
    std::map<uint64_t, request> sent;
    for (int i = 0; i < 10; ++i) {
      auto what = multi({{"incr", b}, on_pages[random() % on_pages.size()], forms.next()});
      sent[send(what)] = what;
    }
    settle();
    std::map<int64_t, uint64_t> order;
    for (const auto& x : sent)
      order[count_of(x.first)] = x.first;
    ASSERT_EQ(order.size(), sent.size());
    for (auto [place, number] : order)
      ASSERT_EQ(replies.at(number), whole.run(sent[number])) << testing::PrintToString(sent[number].commands);
  }
  EXPECT_GT(grouped(), 20U);
}

TEST_F(GroupedRequests, RunOnceHoweverOftenTheyAreSent) {
  stall_group();
  for (int copy = 0; copy < 2; ++copy) {
    send_again(3, count());
    release();
    EXPECT_EQ(count_of(3), 3);
    parts[0].lead();
  }
  EXPECT_EQ(grouped(), 2U);
  EXPECT_EQ(run({"get", b}, 1).text, "4");
}

TEST_F(GroupedRequests, GoOnWithoutAMemberThatIsToldThatItHasNotRun) {
  stall_group();
  send_again(3, decode_request(internal::inquiry()).value());
  settle();
  EXPECT_EQ(replies.at(3), internal::not_run_reply());
  release();
  EXPECT_EQ(count_of(4), 3);
}

TEST_F(GroupedRequests, WatchForTheChangesOfEarlierMembers) {
  auto versions = run(internal::watch({c, d})).items;
  auto watching = [&](const std::string& key, const reply& version) {
    return send({{{"incr", b}, {"incr", key}}, true, {{key, version.text}}});
  };
  send(multi({{"incr", b}}));
  auto first = watching(c, versions.at(0)), second = watching(c, versions.at(0)), other = watching(d, versions.at(1));
  settle();
  EXPECT_EQ(grouped(), 2U);
  EXPECT_EQ(count_of(first), 2);
  EXPECT_EQ(replies.at(second), reply{});
  EXPECT_EQ(count_of(other), 3);
}

TEST_F(GroupedRequests, NeedNoSharedKeyAtTheCommonHome) {
  auto home = partition_of(hot_keys::common_home, partitions);
  for (const auto* name : {"w", "x", "y", "z"})
    send(multi({{"incr", a + name}, {"incr", b + name}}), home);
  settle();
  EXPECT_EQ(replies.size(), 4U);
  EXPECT_EQ(parts.at(home).x.take_tally().grouped, 2U);
}

TEST_F(GroupedRequests, PopTogetherWhenTheBudgetIsUsedUp) {
  run({"rpush", b, "1", "2", "3", "4", "5"}, 1);
  for (auto& part : parts)
    part.x.settings().budget = {1, 0, eviction_policy::noeviction};
  for (uint64_t client = 1; client <= 4; ++client)
    pop(client);
  settle();
  EXPECT_EQ(grouped(), 2U);
  EXPECT_EQ(run({"llen", b}, 1).number, 1);
}

TEST_F(GroupedRequests, StayTogetherBesideAMemberWhosePartitionIsReadOnly) {
  constexpr auto self = lone_primary::self;
  parts[3].x.on_ring({parts[3].x.roles(), {self}, {self}, self, false, 2}, parts[3].now);
  for (int i = 0; i < 9; ++i)
    send(i == 4 ? multi({{"incr", b}, {"incr", d}}) : count());
  settle();
  EXPECT_EQ(replies.at(5).what, reply::kind::status);
  EXPECT_EQ(count_of(9), 8);
  EXPECT_EQ(grouped(), 6U);
}

TEST_F(GroupedRequests, DoNotShareTheRefusalOfOneMember) {
  run({"set", d, std::string(2000, '.')}, 3);
  parts[3].x.settings().budget = {1000, 1000, eviction_policy::noeviction};
  for (int i = 0; i < 8; ++i)
    send(i == 4 ? multi({{"incr", b}, {"append", d, "x"}}) : count());
  settle();
  EXPECT_EQ(replies.at(6).text, commands::over_budget_error);
  EXPECT_EQ(count_of(9), 7);
}

TEST_F(GroupedRequests, DoNotWaitForABusyPartitionThatOnlyOneMemberNeeds) {
  busy = 3;
  primary_of(3).on_long_request({}, {}, parts[3].now);
  for (int i = 0; i < 5; ++i)
    send(i == 2 ? multi({{"incr", b}, {"incr", d}}) : count());
  settle();
  EXPECT_EQ(replies.size(), 4U);
  release();
  EXPECT_EQ(count_of(3), 5);
}

TEST_F(GroupedRequests, BlockAndAreServedInTheirOrder) {
  for (uint64_t client = 1; client <= 5; ++client)
    pop(client);
  settle();
  EXPECT_EQ(grouped(), 3U);
  send(multi({{"rpush", a, "1", "2", "3", "4", "5"}}));
  std::map<uint64_t, uint64_t> claims;
  for (uint64_t client : {5, 2, 3, 1, 4}) {
    auto registration = wait_registration::from_reply(replies.at(client)).value();
    EXPECT_EQ(registration.elsewhere.size(), 1U);
    claims[client] = pop(client, registration.order);
    settle();
  }
  for (auto [client, number] : claims)
    EXPECT_EQ(replies.at(number).items.at(0).items.at(1).text, std::to_string(client));
  EXPECT_EQ(grouped(), 3U);
}

} // namespace
} // namespace crema::protocol::strong::attempt_groups_test
