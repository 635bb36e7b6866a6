#include "protocol/topology/expulsion.hpp"

#include "protocol/message_version.hpp"
#include "protocol/ring/ring_encoding.hpp"
#include "protocol/sync/planner/sync_planner.hpp"
#include "protocol/topology/topology_force.hpp"
#include "tests/protocol/topology_life.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::expulsion_test {
namespace {

constexpr node_id dead{3};

ring removal() {
  std::vector<member> all;
  all.reserve(4);
  for (uint32_t i = 0; i < 4; ++i)
    all.push_back({node_id{i}, "n" + std::to_string(i), "host" + std::to_string(i), "", 1});
  topology_life life{first_ring(all, 3), 3};
  return allowed(plan_topology(life.now, {remove_node{"n3"}}, life.given)).after;
}

bool is_alive(node_id node) { return node != dead; }
ring expelled(const ring& now) { return plan_expulsion(now, is_alive).value_or(topology_step{now, ""}).next; }

TEST(Expulsion, MakesARemovalFinal) {
  EXPECT_EQ(allowed(cancel_change(removal())).find(dead)->state, member_state::full);
  auto now = expelled(removal());
  EXPECT_NE(why_refused(cancel_change(now)).find("the removal of n3 is final"), std::string::npos);
  EXPECT_TRUE(decode_ring(encode_ring(now)) == now);
  EXPECT_FALSE(now.is_readable_by(first_with_sites - 1));
  EXPECT_TRUE(allowed(plan_topology(now, {join_node{node_named(4)}}, {})).after.is_expelled(dead));
  EXPECT_EQ(allowed(settle_change(allowed(complete_change(now)))).find(dead), nullptr);
}

TEST(Expulsion, SparesAReachableMemberAndAPausedRemoval) {
  EXPECT_FALSE(plan_expulsion(removal(), [](node_id) { return true; }));
  EXPECT_FALSE(plan_expulsion(allowed(pause_change(removal(), true)), is_alive));
  EXPECT_FALSE(plan_expulsion(expelled(removal()), is_alive));
}

TEST(Expulsion, OutlastsAForcedEpoch) {
  force_given given;
  given.reachable = given.voting = {node_id{0}};
  given.number = [](const ring&) { return uint64_t{1000}; };
  EXPECT_EQ(allowed(plan_force(expelled(removal()), {"n1", "n2"}, given)).after.find(dead), nullptr);
}

/// Node 0 plans. It owns the vnode with node 1 and the dead member, and node 2 is an unfilled next owner.
struct collector {
  static constexpr node_id owner{1}, next{2};
  static constexpr vnode_id id{0, 0};
  sync_planner planner;

  static ring_ptr with_one_partition(ring x) {
    x.owners = {{node_id{0}, owner, dead}};
    x.next = {{node_id{0}, owner, next}};
    return std::make_shared<const ring>(std::move(x));
  }
  explicit collector(const ring& now) : planner(node_id{0}, with_one_partition(now)) {
    vnode_note note{id, vnode_role::owner, vnode_state::complete, {}};
    note.clock.add(dot{100, 1});
    planner.set_disk_full(true);
    planner.set_own(note, {true});
    planner.linked(owner);
    planner.linked(next);
    planner.set_peer(owner, note);
    planner.set_peer(next, {id, vnode_role::owner, vnode_state::filling, {}});
  }
  /// @param epoch that the peers know.
  bool collects(uint64_t epoch, bool next_owner_answers = true) {
    timestamp horizon = 0;
    for (int round = 0; round < 4; ++round) {
      planner.set_own_time(10, 1);
      planner.set_peer_time(owner, 10, 1, planner.ask(), epoch);
      planner.set_peer_time(next, 10, 1, next_owner_answers ? planner.ask() : 0, epoch);
      for (const auto& task : planner.plan({}).settles) {
        EXPECT_FALSE(task.by_all);
        horizon = task.horizon;
      }
    }
    return horizon != 0;
  }
};

TEST(Expulsion, ReleasesTombstonesOnlyWhenAllMembersKnowIt) {
  auto now = expelled(removal());
  EXPECT_FALSE(collector{removal()}.collects(now.epoch));
  EXPECT_FALSE(collector{now}.collects(now.epoch - 1));
  EXPECT_TRUE(collector{now}.collects(now.epoch));
}

TEST(Expulsion, KeepsTombstonesForANextOwnerWhoseCopyMayBeWhole) {
  auto now = expelled(removal());
  collector x{now};
  EXPECT_FALSE(x.collects(now.epoch, false));
  x.planner.set_peer(collector::next, {collector::id, vnode_role::owner, vnode_state::catching_up, {}});
  EXPECT_FALSE(x.collects(now.epoch));
}

} // namespace
} // namespace crema::protocol::expulsion_test
