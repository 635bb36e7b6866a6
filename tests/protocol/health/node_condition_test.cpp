#include "protocol/health/node_condition.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::node_condition_test {
namespace {

constexpr node_id a{0}, b{1}, c{2};

/// Node a of three, which own all partitions of an eventual bucket and a strong one.
class NodeCondition : public testing::Test {
protected:
  NodeCondition() {
    cluster.epoch = 2;
    for (uint32_t i = 0; i < 3; ++i)
      cluster.members.push_back({node_id{i}, std::string(1, static_cast<char>('a' + i)), "h", "", 1, 0, 0, 100 + i});
    cluster.next_id = 3;
    cluster.owners.assign(8, {a, b, c});
    cluster.since.assign(8, 2);
    cluster.buckets.resize(2);
    cluster.buckets[0].durability = durability::interval;
    cluster.buckets[1].name = "app";
    cluster.buckets[1].id = 1;
    cluster.buckets[1].mode = bucket_mode::strong;
    cluster = deal_roles(cluster).value();
    facts.self = a;
    facts.up = {a, b, c};
  }
  node_condition now() const { return assess(cluster, facts); }
  bool cure_mentions(const char* words) const { return now().unserved.at(1).contains(words); }

  ring cluster;
  node_facts facts;
};

} // namespace

TEST_F(NodeCondition, APartitionThatIsDamagedAtAllOwnersLacksItsQuorum) {
  facts.damaged = {a, b, c};
  EXPECT_TRUE(zones_without_quorum(cluster, cluster.buckets[0], facts, {{{0, 3}, {a}}}).empty());
  EXPECT_EQ(zones_without_quorum(cluster, cluster.buckets[0], facts, {{{0, 3}, {a, b, c}}}).size(), 1U);
}

TEST_F(NodeCondition, OneUnfitPeerIsLeftOutAndChangesNothingElse) {
  facts.unfit_peers = {{b, "the disk hangs"}, {c, ""}};
  EXPECT_EQ(now().why_not_healthy(), "");
  EXPECT_TRUE(now().unserved.empty());
  EXPECT_EQ(now().others, "c at h:0");
  EXPECT_FALSE(now().others_serve);
}

TEST_F(NodeCondition, ClientsAreNotSentToDrainedOrUnfitNodes) {
  facts.drained = {a};
  facts.unfit_peers = {{b, "the disk hangs"}, {c, ""}};
  EXPECT_EQ(now().shunned, (std::set<node_id>{a, b}));
  EXPECT_FALSE(now().leaves);
  cluster.members[0].state = member_state::leaving;
  EXPECT_TRUE(now().leaves);
}

TEST_F(NodeCondition, AnUnfitNodeKeepsItsRoleUntilItStepsAside) {
  facts.fault.why = "the disk hangs";
  EXPECT_EQ(now().why_not_ready(), "the disk hangs");
  EXPECT_EQ(now().why_not_live(), "");
  EXPECT_TRUE(now().others_serve && !now().refuses_clients());
  EXPECT_EQ(now().standing, node_standing::majority);
  facts.fault.steps_aside = true;
  EXPECT_TRUE(now().refuses_clients());
  EXPECT_EQ(now().standing, node_standing::absent);
}

TEST_F(NodeCondition, DamageIsNamedIfNoOtherReplicaIsInSync) {
  auto& roles = cluster.roles.begin()->second;
  roles.in_sync = {roles.primary};
  EXPECT_EQ(cure_of_bucket(cluster, cluster.buckets[1], facts), "owners to catch up");
  facts.damaged = {roles.primary};
  EXPECT_NE(cure_of_bucket(cluster, cluster.buckets[1], facts).find("lost to damage"), std::string::npos);
  EXPECT_NE(now().why_not_healthy().find("damage"), std::string::npos);
}

TEST_F(NodeCondition, APrimaryIsAwaitedIfItsOnlyBackupIsDamaged) {
  for (auto& [vnode, roles] : cluster.roles)
    roles.in_sync = {roles.primary = c, b};
  facts.up = {a, b};
  EXPECT_EQ(cure_of_bucket(cluster, cluster.buckets[1], facts), "");
  facts.damaged = {b};
  EXPECT_EQ(cure_of_bucket(cluster, cluster.buckets[1], facts), start_or_remove(cluster, {"c"}));
}

TEST_F(NodeCondition, MembersThatStayOutBecauseOfDamageAreNamedAsSuch) {
  facts.up = {a};
  facts.down = {{b, "no link"}, {c, "no link"}};
  facts.damaged = {b};
  EXPECT_EQ(now().why_not_ready(), "no quorum: cannot reach b (its data is damaged), c (no link)");
  EXPECT_TRUE(cure_mentions("the damaged data of b to be repaired"));
  EXPECT_NE(cause_of_outage(cluster, facts).find("the damaged data of b"), std::string::npos);
}

TEST_F(NodeCondition, DrainedPeersCannotTakeClients) {
  facts.drained = {b, c};
  EXPECT_FALSE(now().others_serve);
}

TEST_F(NodeCondition, TwoUnfitPeersStopTheStrongBucketAndSendNoClientAway) {
  facts.unfit_peers = {{b, "the disk hangs"}, {c, "a lane is stuck"}};
  EXPECT_EQ(now().why_not_ready(), "") << "the eventual bucket is served";
  EXPECT_EQ(now().why_not_healthy(), "bucket app has no quorum, and waits for b to recover or to be replaced (the disk "
                                     "hangs); c to recover or to be replaced (a lane is stuck)");
  EXPECT_EQ(now().standing, node_standing::majority);
}

TEST_F(NodeCondition, AnUnfitPrimaryWithoutASuccessorStopsItsBucket) {
  for (auto& [vnode, roles] : cluster.roles)
    roles.in_sync = {roles.primary = b};
  EXPECT_TRUE(now().unserved.empty());
  facts.unfit_peers = {{b, "the disk hangs"}};
  EXPECT_TRUE(cure_mentions("b to recover"));
}

TEST_F(NodeCondition, AnExhaustedOwnerThatIsOutOfSyncCannotReplaceAnother) {
  for (auto& [vnode, roles] : cluster.roles)
    roles.in_sync = {roles.primary = a, c};
  facts.up = {a, c};
  facts.exhausted = {c};
  EXPECT_EQ(now().why_not_healthy(), "");
  for (auto& [vnode, roles] : cluster.roles)
    roles.in_sync = {a};
  EXPECT_NE(now().why_not_healthy(), "");
  facts.exhausted.clear();
  EXPECT_EQ(now().why_not_healthy(), "");
}

TEST_F(NodeCondition, TwoNewDisksStopTheStrongBucket) {
  facts.directories = {{a, 100}, {b, 7}, {c, 102}};
  EXPECT_EQ(now().why_not_healthy(), "");
  facts.directories[c] = 8;
  EXPECT_NE(now().why_not_healthy(), "");
  EXPECT_TRUE(cure_mentions("force-epoch new-disks"));
}

TEST_F(NodeCondition, ALostMajorityIsNoReasonForARestart) {
  facts.up = {a};
  facts.down = {{b, "refused"}, {c, "silent"}};
  EXPECT_EQ(now().why_not_ready(), "no quorum: cannot reach b (refused), c (silent)");
  EXPECT_EQ(now().why_not_live(), "");
  EXPECT_EQ(now().standing, node_standing::cut_off);
  EXPECT_TRUE(cure_mentions("force-epoch remove b c"));
}

TEST_F(NodeCondition, ANodeThatIsLeftOutAsSlowIsNotReadyAlthoughItServesABucket) {
  facts.avoided_by = {b, c};
  EXPECT_EQ(now().no_quorum, "");
  EXPECT_TRUE(now().why_not_ready().contains("until it is quick again"));
  EXPECT_EQ(now().why_not_live(), "");
}

TEST_F(NodeCondition, TheFirstNodeOfANewClusterIsHealthy) {
  cluster.roles.clear();
  facts.up = {a};
  facts.founding = true;
  EXPECT_EQ(now().why_not_healthy(), "");
}

} // namespace crema::protocol::node_condition_test
