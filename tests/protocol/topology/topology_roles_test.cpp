#include "protocol/ring/ring_encoding.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_plan.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <gtest/gtest.h>

#include <set>

namespace crema::protocol::topology_roles_test {
namespace {

constexpr node_id a{0}, b{1}, c{2};

/// Three members own all partitions of an eventual bucket and a strong one.
ring three() {
  ring x;
  x.epoch = 2;
  for (uint32_t i = 0; i < 3; ++i)
    x.members.push_back({node_id{i}, "n" + std::to_string(i), "h", "", 1, 0, 0, 100 + i});
  x.next_id = 3;
  x.owners.assign(8, {a, b, c});
  x.since.assign(8, 2);
  x.buckets.resize(2);
  x.buckets[0].name = "plain";
  x.buckets[1].name = "strong";
  x.buckets[1].id = 1;
  x.buckets[1].mode = bucket_mode::strong;
  return x;
}

TEST(TopologyRoles, AreDealtOnceAndGoWithTheirBucket) {
  auto dealt = deal_roles(three());
  ASSERT_TRUE(dealt);
  EXPECT_EQ(dealt->epoch, 3U);
  EXPECT_EQ(dealt->roles.size(), 8U);
  EXPECT_EQ(dealt->roles.begin()->second, (strong::partition_roles{3, 3, a, {a, b, c}}));
  EXPECT_FALSE(deal_roles(*dealt));
  EXPECT_EQ(decode_ring(encode_ring(*dealt)), *dealt);
  auto broken = *dealt;
  broken.roles.begin()->second.in_sync.clear();
  EXPECT_FALSE(decode_ring(encode_ring(broken))) << "nobody is in sync";
  broken = *dealt;
  broken.roles[{7, 0}] = dealt->roles.begin()->second;
  EXPECT_FALSE(decode_ring(encode_ring(broken))) << "of no bucket";
  auto without = *dealt;
  without.buckets.pop_back();
  EXPECT_TRUE(as_next_epoch(*dealt, without).roles.empty());
}

TEST(TopologyRoles, ABucketInOnePartitionHasOnePrimary) {
  auto x = three();
  x.buckets[1].in_one_partition = true;
  EXPECT_EQ(deal_roles(x)->roles.size(), 1U);
}

TEST(TopologyRoles, ANodeThatWasNamedOnlyToSearchLosesNoLastCopyWithItsDisk) {
  auto x = *deal_roles(three());
  for (auto& [vnode, roles] : x.roles)
    roles.in_sync = {roles.primary = c};
  x.members[2].state = member_state::gone;
  x = *deal_roles(x);
  auto searcher = x.roles.begin()->second.primary;
  x.members[to_index(searcher)].named = ++x.epoch;
  drop_roles(x, searcher);
  EXPECT_TRUE(x.roles.begin()->second.unsure());
  EXPECT_FALSE(lost_last_copy(x, 1));
}

TEST(TopologyRoles, WhoLostItsDiskIsNotInSyncUnlessItWasTheOnlyOne) {
  auto x = *deal_roles(three());
  drop_roles(x, a);
  const auto& roles = x.roles.begin()->second;
  EXPECT_EQ(roles.primary, b);
  EXPECT_EQ(roles.in_sync, (std::set<node_id>{b, c}));
  EXPECT_EQ(roles.deposed, std::set<node_id>{a});
  drop_roles(x, b);
  drop_roles(x, c);
  EXPECT_EQ(roles.in_sync, std::set<node_id>{c});
  EXPECT_TRUE(roles.unsure());
  EXPECT_EQ(condition_of(x, x.buckets[1], [](node_id) { return true; }).without_quorum.size(), 8U);
  EXPECT_FALSE(lost_last_copy(x, 1)) << "it has had this directory since before it was the primary";
  x.members[2].named = x.epoch + 1;
  EXPECT_EQ(lost_last_copy(x, 1), c);
  EXPECT_FALSE(lost_last_copy(x, 0));
  x.members[2].state = member_state::gone;
  auto left = deal_roles(x)->roles.begin()->second;
  EXPECT_EQ(left.in_sync, std::set<node_id>{a}) << "an operator has given it up";
  EXPECT_TRUE(left.unsure()) << "others may have more";
}

/// A fourth member joins, and is the only one in sync of a partition by now.
ring with_newcomer_in_sync() {
  auto x = *deal_roles(three());
  constexpr node_id d{3};
  x.members.push_back({d, "n3", "h", "", 1, 0, 0, 103, member_state::joining});
  x.next_id = 4;
  x.next.assign(8, {a, b, d});
  x.job.emplace();
  x.job->members_before = {x.members.begin(), x.members.begin() + 3};
  auto& roles = x.roles.begin()->second;
  roles.primary = d;
  roles.in_sync = {d};
  return x;
}

TEST(TopologyRoles, ANewcomerInSyncStaysUntilOthersHaveWhatItHasWhenItsChangeIsCancelled) {
  auto x = with_newcomer_in_sync();
  auto cancelled = std::get<ring>(cancel_change(x));
  ASSERT_NE(cancelled.find("n3"), nullptr);
  EXPECT_EQ(cancelled.find("n3")->state, member_state::leaving);
  EXPECT_EQ(cancelled.roles, x.roles);
  EXPECT_FALSE(deal_roles(cancelled)) << "nobody else may be given its role";
  topology_state empty;
  empty.progress[cancelled.find("n3")->id].epoch = cancelled.epoch;
  EXPECT_FALSE(next_step(cancelled, empty));
  x.roles.begin()->second = {3, 3, a, {a, b}};
  EXPECT_EQ(std::get<ring>(cancel_change(x)).find("n3"), nullptr);
}

TEST(TopologyRoles, SayWhichPartitionsAreWithoutAQuorumAndWhoLags) {
  auto x = *deal_roles(three());
  x.roles.begin()->second.in_sync = {a, b};
  auto all = [](node_id) { return true; };
  auto found = condition_of(x, x.buckets[1], all);
  EXPECT_TRUE(found.without_quorum.empty());
  EXPECT_EQ(found.lagging, (std::map<node_id, uint32_t>{{c, 1}}));
  found = condition_of(x, x.buckets[1], [](node_id node) { return node != c; });
  EXPECT_EQ(found.without_quorum, (std::vector<uint32_t>{1, 2, 3, 4, 5, 6, 7})) << "c is still in sync there";
  EXPECT_EQ(condition_of(three(), x.buckets[1], all).without_quorum.size(), 8U) << "nobody has a role yet";
}

TEST(TopologyRoles, OutdatedProposalsAreVoid) {
  auto x = *deal_roles(three());
  auto vnode = x.roles.begin()->first;
  auto wanted = x.roles.begin()->second;
  wanted.in_sync.erase(c);
  auto next = with_roles(x, {{vnode, wanted}});
  ASSERT_TRUE(next);
  EXPECT_EQ(next->roles.at(vnode).since, 4U);
  EXPECT_EQ(next->roles.at(vnode).term, 3U);
  EXPECT_TRUE(same_topology(x, *next));
  EXPECT_FALSE(with_roles(*next, {{vnode, wanted}}));
}

} // namespace
} // namespace crema::protocol::topology_roles_test
