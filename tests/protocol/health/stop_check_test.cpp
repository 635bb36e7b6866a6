#include "protocol/health/stop_check.hpp"

#include "protocol/sync/planner/sync_planner.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::stop_check_test {
namespace {

constexpr node_id a{0}, b{1}, c{2};
constexpr vnode_id eventual_vnode{0, 0}, strong_vnode{1, 0};

struct known_disks : disk_view {
  disk_level level_of(node_id node) const override {
    return levels.contains(node) ? levels.at(node) : disk_level::ample;
  }
  bool any_is_full() const override { return true; }
  std::map<node_id, disk_level> levels;
};

/// Node a of three, which has just started. They own the one partition of an eventual bucket and of a strong one.
class StopCheck : public testing::Test {
protected:
  StopCheck() {
    facts.self = a;
    facts.up = {a, b, c};
    for (auto peer : {b, c}) {
      planner.linked(peer);
      planner.begin_mirror(peer, 1);
      backlog.on_up(peer, planner.ask());
      epochs[peer] = cluster.epoch;
    }
  }
  static ring three_nodes() {
    ring x;
    x.epoch = 2;
    x.members = {{a, "a", "h", ""}, {b, "b", "h", ""}, {c, "c", "h", ""}};
    x.owners = {{b, a, c}};
    x.buckets.resize(2);
    x.buckets[1].name = "app";
    x.buckets[1].id = 1;
    x.buckets[1].mode = bucket_mode::strong;
    x.roles[strong_vnode] = {2, 2, b, {a, b, c}};
    return x;
  }
  static vnode_note with_writes(uint64_t count) {
    vnode_note note{eventual_vnode, vnode_role::owner, vnode_state::complete, {}};
    note.clock.add(dot_range{7, 1, count});
    return note;
  }
  /// A round of sync, in which the nodes report so many writes.
  void report(uint64_t at_a, uint64_t at_b, uint64_t at_c) {
    planner.set_own(with_writes(at_a), {});
    planner.set_peer(b, with_writes(at_b));
    planner.set_peer(c, with_writes(at_c));
    for (auto [peer, epoch] : epochs)
      backlog.on_round(peer, planner.ask(), epoch);
  }
  using reasons = std::pair<std::string, std::string>; // The node's reason to wait, and the cluster's.
  reasons now() {
    planner.on_ring(std::make_shared<const ring>(cluster));
    backlog.update(planner.mirror());
    auto found = check_stop(cluster, facts, assess(cluster, facts), epochs, backlog.report(planner.mirror()), disks);
    return {found.node, found.cluster};
  }

  ring cluster = three_nodes();
  sync_planner planner{a, std::make_shared<const ring>(cluster)};
  sync_backlog backlog;
  node_facts facts;
  known_disks disks;
  std::map<node_id, uint64_t> epochs;
};

} // namespace

TEST_F(StopCheck, NoNodeMayStopWhileAMemberLacksKeys) {
  report(1, 1, 1);
  ASSERT_EQ(now(), reasons{});
  facts.damaged = {b};
  EXPECT_EQ(now(), (reasons{"", "b has damaged data"}));
  EXPECT_EQ(assess(cluster, facts).why_not_healthy(), "");
  cluster.roles[strong_vnode].in_sync = {b};
  EXPECT_NE(assess(cluster, facts).why_not_healthy().find("all on damaged nodes"), std::string::npos);
}

TEST_F(StopCheck, ANodeDoesNotTrustTheRingThatItStartedWith) {
  EXPECT_EQ(now().first, "a is catching up");
  epochs = {{b, 3}, {c, 3}};
  report(1, 1, 1);
  EXPECT_EQ(now().first, "a is catching up");
  cluster.epoch = 3;
  EXPECT_EQ(now(), reasons{});
  cluster.roles[strong_vnode].in_sync = {b, c};
  EXPECT_EQ(now().first, "a is not in sync in bucket app");
}

TEST_F(StopCheck, WaitsForMissedWritesButNotForLaterOnes) {
  report(1, 5, 2);
  EXPECT_EQ(now().first, "a is catching up");
  report(5, 8, 4);
  EXPECT_EQ(now(), reasons("", "c is catching up"));
  report(6, 9, 5);
  EXPECT_EQ(now(), reasons{});
}

TEST_F(StopCheck, ANodeDoesNotWaitForWritesThatOnlyAnAbsentPeerHas) {
  report(1, 1, 5);
  EXPECT_EQ(now().first, "a is catching up");
  backlog.on_down(c);
  epochs.erase(c);
  facts.up.erase(c);
  EXPECT_EQ(now(), reasons("", "c is down"));
}

TEST_F(StopCheck, NoNodeMayStopWhileTheLinksAreTooSlowForAFailover) {
  report(1, 1, 1);
  facts.has_slow_links = true;
  EXPECT_EQ(now(), reasons("", "the links are too slow for peers.failover_ms"));
  facts.pausing = {c};
  EXPECT_EQ(now(), reasons("", "the process of c keeps pausing"));
}

TEST_F(StopCheck, TheStateOfOthersDoesNotFailThisNodesPart) {
  report(1, 1, 1);
  EXPECT_EQ(now(), reasons{});
  disks.levels[c] = disk_level::exhausted;
  EXPECT_EQ(now(), reasons("", "c takes no writes, because its disk is full"));
  epochs[c] = 3;
  EXPECT_EQ(now(), reasons("", "c and this node do not have the same ring yet"));
  backlog.on_up(c, planner.ask());
  EXPECT_EQ(now(), reasons("", "the members have not compared their writes yet"));
  cluster.roles[strong_vnode].in_sync = {a, b};
  EXPECT_EQ(now(), reasons("", "c is not in sync in bucket app"));
  cluster.job.emplace();
  EXPECT_EQ(now(), reasons("", "a change of the cluster is under way (`crema ctl jobs`)"));
  facts.drained = {c};
  EXPECT_EQ(now(), reasons("", "c is drained"));
  facts.unfit_peers[c] = "the disk hangs";
  EXPECT_EQ(now(), reasons("", "c is unfit: the disk hangs"));
}

// The loss of a member makes new epochs, and each takes a moment to reach the others.
TEST_F(StopCheck, AnEpochThatIsStillSpreadingDoesNotHideTheFaultOfAnotherMember) {
  report(1, 1, 1);
  EXPECT_EQ(now(), reasons{});
  epochs[b] = 1;
  EXPECT_EQ(now(), reasons("", "b and this node do not have the same ring yet"));
  facts.drained = {c};
  EXPECT_EQ(now(), reasons("", "c is drained"));
  facts.unfit_peers[c] = "the disk hangs";
  EXPECT_EQ(now(), reasons("", "c is unfit: the disk hangs"));
  epochs.erase(c);
  facts.up.erase(c);
  EXPECT_EQ(now(), reasons("", "c is down"));
}

TEST_F(StopCheck, NobodyWaitsForAVacatedMember) {
  report(1, 1, 1);
  cluster.members.push_back({node_id{3}, "d", "h", ""});
  EXPECT_EQ(now(), reasons("", "d is down"));
  cluster.members.back().state = member_state::vacated;
  EXPECT_EQ(now(), reasons{});
  disks.levels[node_id{3}] = disk_level::exhausted;
  EXPECT_EQ(now(), reasons{});
  cluster.members.back().state = member_state::returned;
  EXPECT_EQ(now(), reasons("", "d is down")) << "it votes again";
}

TEST_F(StopCheck, AVacatedMemberCountsWhileItStillSharesAPartition) {
  report(1, 1, 1);
  EXPECT_EQ(now(), reasons{});
  cluster.members.back().state = member_state::vacated;
  epochs.erase(c);
  facts.up.erase(c);
  EXPECT_EQ(now(), reasons("", "c is down"));
}

TEST_F(StopCheck, ANodeThatWritesLeaveOutIsNoSpare) {
  report(1, 1, 1);
  disks.levels[c] = disk_level::low;
  EXPECT_EQ(now(), reasons{});
  disks.levels[c] = disk_level::full;
  EXPECT_EQ(now(), reasons("", "c takes no writes, because its disk is full"));
  disks.levels[a] = disks.levels[b] = disk_level::full;
  EXPECT_EQ(now(), reasons{}) << "a stop takes nothing away";
}

} // namespace crema::protocol::stop_check_test
