#include "protocol/modes/strong/log/log_leader.hpp"
#include "tests/protocol/modes/strong/memory_log_store.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <set>

namespace crema::protocol::strong::log_leader_test {
namespace {

using std::chrono::seconds;

constexpr lease_instant at_second(int x) { return lease_instant{seconds{x}}; }

constexpr node_id a{0}, b{1}, c{2};

struct chosen_leases final : lease_view {
  bool may_count_on(node_id node, lease_instant) const override { return !silent.contains(node); }
  bool has_lapsed(node_id node, lease_instant, lease_instant) const override { return lapsed.contains(node); }
  bool is_free_of(node_id, uint64_t, lease_instant) const override { return true; }
  std::set<node_id> silent, lapsed;
};

class StrongLeader : public testing::Test {
protected:
  /// Every other owner says that it holds nothing.
  void place_others(lease_instant now) {
    auto asked = false;
    x.on_time(now, [&](node_id to, const log_message& m) {
      asked = true;
      log_message place;
      place.what = log_message::kind::place;
      place.round = m.round;
      place.at = position{};
      x.on_message(to, place, now, [](node_id, const log_message&) {});
      x.send_page(to, *std::make_shared<copy_window>(1, 1), now, [](node_id, const log_message&) {});
      auto taken = place;
      taken.what = log_message::kind::taken;
      x.on_message(to, taken, now, {});
    });
    ASSERT_TRUE(asked);
  }

  chosen_leases leases;
  memory_log_store store;
  log_copy copy{store, "", true, {}};
  log_leader x{a, leases, copy, store, at_second(0)};
};

TEST_F(StrongLeader, AsksForAnEpochIfAnOwnerFollowsThatGaveItsWordAgainstIt) {
  partition_roles roles{1, 1, a, {a}};
  x.on_ring(roles, {a, b}, at_second(0));
  x.update(at_second(0));
  place_others(at_second(0));
  leases.silent = {b};
  EXPECT_FALSE(x.proposed_roles(a, false, at_second(4))) << "this node may have been slow to adopt the ring";
  leases.lapsed = {b};
  EXPECT_FALSE(x.proposed_roles(a, false, at_second(1)));
  EXPECT_EQ(x.proposed_roles(a, false, at_second(4)), roles) << "in the next epoch its word is void";
  leases.silent.clear();
  EXPECT_EQ(x.proposed_roles(a, false, at_second(4))->in_sync, (std::set<node_id>{a, b}));
}

TEST_F(StrongLeader, BeginsAlthoughEachAnswerOfABackupTakesThreeSeconds) {
  x.on_ring({1, 1, a, {a, b}}, {a, b}, at_second(0));
  std::deque<std::pair<lease_instant, log_message>> answers;
  lease_instant now{};
  auto send = [&](node_id, const log_message& m) {
    log_message answer;
    answer.what = m.what == log_message::kind::lead ? log_message::kind::place : log_message::kind::taken;
    answer.round = m.round;
    answer.at = position{};
    answers.emplace_back(now + seconds{3}, answer);
  };
  for (; now < at_second(30) && !x.ready(); now += std::chrono::milliseconds{100}) {
    x.on_time(now, send);
    for (; !answers.empty() && answers.front().first <= now; answers.pop_front())
      x.on_message(b, answers.front().second, now, send);
    x.update(now);
  }
  EXPECT_TRUE(x.ready());
}

TEST_F(StrongLeader, CommitsNothingWithoutAnOwnerThatMayStillRead) {
  x.on_ring({1, 1, a, {a, b, c}}, {a, b, c}, at_second(1));
  x.update(at_second(1));
  EXPECT_FALSE(x.let_read(b, at_second(1))) << "it has not said what it holds";
  place_others(at_second(1));
  x.update(at_second(1));
  EXPECT_TRUE(x.let_read(b, at_second(1)));
  leases.silent = {c};
  EXPECT_FALSE(x.let_read(b, at_second(2))) << "the primary may not read itself";
  leases.silent.clear();
  EXPECT_TRUE(x.let_read(b, at_second(2)));

  x.on_ring({2, 1, a, {a}}, {a, c}, at_second(2));
  log_entry entry;
  entry.at = {1, 1};
  copy.append(entry);
  x.on_sync();
  x.on_disk();
  x.update(at_second(2));
  EXPECT_EQ(x.committed(), position{});
  x.update(at_second(2) + log_leader::reads_at_most);
  EXPECT_EQ(x.committed(), entry.at);
}

TEST_F(StrongLeader, NamesNobodyElseWhileADroppedOwnerMayRead) {
  x.on_ring({1, 1, a, {a, b, c}}, {a, b, c}, at_second(1));
  place_others(at_second(1));
  x.update(at_second(1));
  EXPECT_TRUE(x.let_read(b, at_second(2)));
  x.on_ring({2, 1, a, {a, c}}, {a, c}, at_second(2));
  EXPECT_FALSE(x.proposed_roles(a, true, at_second(2)));
  auto next = x.proposed_roles(a, true, at_second(2) + log_leader::reads_at_most);
  ASSERT_TRUE(next);
  EXPECT_EQ(next->primary, c);
}

} // namespace
} // namespace crema::protocol::strong::log_leader_test
