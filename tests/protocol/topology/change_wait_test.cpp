#include "protocol/topology/change_wait.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "tests/protocol/topology_life.hpp"

namespace crema::protocol::change_wait_test {
namespace {

constexpr node_id a{0}, b{1}, c{2}, d{3}, e{4};
using nodes = std::set<node_id>;

/// The one partition moves from a, b and c to a, b and d.
struct ChangeWait : testing::Test {
  ChangeWait() {
    now.epoch = 7;
    now.since = {7};
    now.owners = {{a, b, c}};
    now.next = {{a, b, d}};
    now.job.emplace().changes = {"leave n2"};
    now.buckets.emplace_back().sloppy = false;
    for (const auto& m : now.members)
      state.progress[m.id] = {now.epoch, m.id == d ? 1U : 0U, 0, 0};
  }
  void make_strong(nodes in_sync) {
    now.buckets[0].mode = bucket_mode::strong;
    now.roles[{0, 0}] = {2, 2, *in_sync.begin(), std::move(in_sync)};
  }
  void complete() { now.former = std::exchange(now.owners, std::exchange(now.next, {})); }
  nodes stalled_by(const hindered_members& hindered) const {
    EXPECT_NE(next_step(now, state).has_value(), wait_of_change(now, state, hindered).has_value());
    return members_stalling_jobs(now, state, hindered);
  }
  nodes stalled_without(nodes absent) const { return stalled_by({std::move(absent), {}, {}}); }

  ring now = first_ring(members(5), 3, 1);
  topology_state state;
};

TEST_F(ChangeWait, ACopyNeedsItsReceiverAndEnoughOldOwners) {
  EXPECT_EQ(stalled_without({d, e}), nodes{d});
  EXPECT_EQ(stalled_by({{}, {a, d}, {}}), nodes{d});
  EXPECT_EQ(stalled_without({a}), nodes{});
  EXPECT_EQ(stalled_without({a, c}), (nodes{a, c}));
  now.buckets[0].set({3, 1, 1});
  EXPECT_EQ(stalled_without({a}), nodes{a});
  now.members[0].state = member_state::gone;
  EXPECT_EQ(stalled_without({a}), nodes{});
  state.progress[d].got = 1;
  EXPECT_EQ(stalled_without({b, d}), nodes{});
}

TEST_F(ChangeWait, AnAutomaticChangeStaysJointIfItCouldNotSettle) {
  state.progress[d].got = 1;
  state.may_be_vacated = {a, c};
  EXPECT_EQ(waits_for(now, state), "");
  now.job->changes = {"return n3"};
  EXPECT_EQ(stalled_without({a, c}), (nodes{a, c}));
  EXPECT_EQ(waits_for(now, state), "to be heard by n0, n2");
  state.may_be_vacated = {a, e};
  EXPECT_EQ(waits_for(now, state), "");
  state.may_be_vacated = {d};
  EXPECT_EQ(waits_for(now, state), "to be heard by n3") << "it has its copy, and would serve nobody";
}

TEST_F(ChangeWait, APlanKnowsWithoutWhomItCannotSettle) {
  EXPECT_EQ(absent_former_owners(now, {a, e}), nodes{});
  now.buckets[0].set({3, 1, 3});
  EXPECT_EQ(absent_former_owners(now, {a, e}), nodes{a});
}

TEST_F(ChangeWait, ARemovalIsFinalOnceAStrongPartitionHasGoneOnWithoutItsReplicas) {
  make_strong({c});
  now.buckets[0].in_one_partition = true;
  now.job->members_before = now.members;
  now.members[2].state = member_state::gone;
  EXPECT_TRUE(std::holds_alternative<ring>(cancel_change(now)));
  EXPECT_TRUE(std::holds_alternative<refused>(cancel_change(deal_roles(now).value())));
}

TEST_F(ChangeWait, ACancelLeavesNoSettingThatNeedsMoreCopies) {
  make_strong({a, b, c});
  now.buckets[0].other = quorums{5, 3, 3};
  now.buckets[0].min_in_sync = 4;
  EXPECT_EQ(std::get<ring>(cancel_change(now)).buckets[0].min_in_sync, 3U);
}

TEST_F(ChangeWait, ACopyNeedsEnoughOwnersWithoutDamage) {
  EXPECT_EQ(stalled_by({{}, {}, {}, {a, d}}), nodes{});
  EXPECT_EQ(stalled_by({{b}, {}, {}, {a, d}}), (nodes{a, b}));
  make_strong({a});
  EXPECT_EQ(stalled_by({{}, {}, {}, {a, b}}), nodes{a});
}

TEST_F(ChangeWait, AStrongPartitionMovesWithoutFullOwnersIfEnoughOthersHaveRoom) {
  make_strong({a, b, c});
  state.full = {d};
  EXPECT_EQ(waits_for(now, state), "");
  now.job->changes = {"return n3"};
  EXPECT_NE(waits_for(now, state), "") << "this move is given up instead";
  now.job->changes = {"leave n2"};
  state.full = {b, d};
  EXPECT_EQ(stalled_by({{}, {d}, {}}), nodes{d});
  state.full = {b};
  EXPECT_EQ(waits_for(now, state), "partitions of strong buckets to be copied to n3");
}

TEST_F(ChangeWait, AStrongPartitionMovesWithoutALimpingOwnerThatItHadBefore) {
  make_strong({a, c, d});
  now.buckets[0].durability = durability::fsync;
  state.limping = {b};
  EXPECT_EQ(waits_for(now, state), "");
  now.buckets[0].min_in_sync = 3;
  EXPECT_EQ(stalled_by({{}, {}, {b}}), nodes{b});
  now.buckets[0].min_in_sync = 0;
  make_strong({a, b, c});
  state.limping = {d};
  EXPECT_EQ(waits_for(now, state), "partitions of strong buckets to be copied to n3");
}

TEST_F(ChangeWait, ABrokenLinkStallsAMoveOnlyBetweenAPrimaryAndItsNextOwner) {
  make_strong({a, b, c});
  auto without_link = [this](node_id from, node_id to) {
    return stalled_by({.absent = {}, .without_room = {}, .slow = {}, .unlinked = {to}, .observer = from});
  };
  EXPECT_EQ(without_link(a, d), nodes{d});
  EXPECT_EQ(without_link(d, a), nodes{a});
  EXPECT_EQ(without_link(b, d), nodes{});
}

TEST_F(ChangeWait, AStrongPartitionNeedsTheOwnersThatStayBeforeItGivesUpAReplica) {
  make_strong({a, d});
  EXPECT_EQ(waits_for(now, state), "");
  make_strong({a, c, d});
  EXPECT_EQ(waits_for(now, state), "partitions of strong buckets to be copied to n1");
  EXPECT_EQ(stalled_without({b, c}), nodes{b});
  EXPECT_EQ(stalled_by({{}, {}, {b}}), nodes{b});
  EXPECT_EQ(stalled_without({a, c, d}), (nodes{a, c, d})) << "nobody else can send it the data";
  complete();
  EXPECT_EQ(stalled_without({b}), nodes{b}) << "c stays in sync until then";
}

TEST_F(ChangeWait, SettlingNeedsEnoughFormerOwnersToKnowOfIt) {
  complete();
  state.progress[a].epoch = state.progress[c].epoch = 6;
  EXPECT_EQ(waits_for(now, state), "to be heard by n0, n2");
  EXPECT_EQ(stalled_without({a}), nodes{});
  EXPECT_EQ(stalled_without({a, c}), (nodes{a, c}));
}

TEST_F(ChangeWait, ALeavingMemberNeedsAllOwnersOfWhatItHandsOver) {
  complete();
  now.members[2].state = member_state::leaving;
  state.progress[c].former = 1;
  EXPECT_EQ(stalled_without({b, e}), nodes{b});
  EXPECT_EQ(stalled_without({c}), nodes{c});
}

TEST_F(ChangeWait, AShardingJobNeedsItsPartitionsToTakeWrites) {
  make_strong({a});
  now.next.clear();
  now.sharding.emplace();
  EXPECT_EQ(members_stalling_jobs(now, state, {{b, c, e}, {}, {}}), (nodes{b, c}));
  make_strong({a, b});
  EXPECT_EQ(members_stalling_jobs(now, state, {{c}, {}, {}}), nodes{});
}

} // namespace
} // namespace crema::protocol::change_wait_test
