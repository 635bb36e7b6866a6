#include "protocol/health/zone_lag.hpp"

#include "protocol/health/node_condition.hpp"
#include "protocol/sync/planner/sync_planner.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::zone_lag_test {
namespace {

using namespace std::chrono_literals;
constexpr node_id a{0}, b{1}, c{2}, d{3};
constexpr vnode_id only{0, 0};

ring two_sites() {
  ring x;
  x.epoch = 2;
  x.members = {{a, "a", "h", "east"}, {b, "b", "h", "east"}, {c, "c", "h", "west"}, {d, "d", "h", "west"}};
  x.owners = {{a, c, b, d}};
  x.buckets.resize(1);
  return x;
}

TEST(ZoneLag, GrowsOnlyForTheZoneThatLacksAnOldWrite) {
  auto known = two_sites();
  sync_planner planner{a, std::make_shared<const ring>(known)};
  auto with_writes = [](uint64_t count) {
    vnode_note note{only, vnode_role::owner, vnode_state::complete, {}};
    note.clock.add(dot_range{7, 1, count});
    return note;
  };
  for (auto peer : {b, c}) {
    planner.linked(peer);
    planner.begin_mirror(peer, 1);
    planner.set_peer(peer, with_writes(1));
  }
  for (uint64_t second = 1; second < 10; ++second) {
    planner.set_own(with_writes(second + 1), {});
    planner.set_peer(b, with_writes(second));
    planner.plan(std::chrono::seconds{second});
  }
  auto zones = zone_lag{}.by_zone(known, {a, b}, planner.lags().by_owner(planner.mirror(), 10s), 10s);
  EXPECT_EQ(zones["east"].lag, 1s);
  EXPECT_EQ(zones["west"].lag, 9s);
}

TEST(ZoneLag, LastsWhileAStrongReplicaIsOutOfSync) {
  auto known = two_sites();
  known.buckets[0].mode = bucket_mode::strong;
  known.roles[only] = {2, 2, a, {a, b}};
  zone_lag watch;
  watch.on_ring(known, 1s);
  watch.on_ring(known, 5s);
  EXPECT_EQ(watch.by_zone(known, {}, {}, 8s)["west"].lag, 7s);
  known.roles[only].in_sync.insert(c);
  watch.on_ring(known, 9s);
  EXPECT_EQ(watch.by_zone(known, {}, {}, 10s)["west"].lag, 0s);
}

TEST(ZoneHealth, AStrictLocalQuorumDependsOnlyOnTheOwnZone) {
  auto known = two_sites();
  known.buckets[0].set({4, 2, 2, {2, true, true}});
  known.buckets[0].sloppy = false;
  node_facts facts;
  facts.up = {a, b};
  EXPECT_EQ(assess(known, facts).why_not_ready(), "");
  facts.up = {a, c, d};
  facts.down[b] = "silent";
  EXPECT_EQ(assess(known, facts).why_not_ready(), "no quorum: cannot reach b (silent)");
  EXPECT_EQ(assess(known, facts).standing, node_standing::absent) << "Sentinel clients go to the west";
  EXPECT_TRUE(needs_all_copies(known, known.buckets[0]));
}

TEST(ZoneHealth, AVacatedMemberDoesNotLowerTheSafety) {
  auto known = two_sites();
  known.members.back().state = member_state::vacated;
  EXPECT_EQ(safety_of(known, [](node_id x) { return x != d; }, {{a, 0}, {b, 0}, {c, 0}}),
            "3 nodes, 3 copies: the cluster survives the loss of any one node; d is vacated");
}

} // namespace
} // namespace crema::protocol::zone_lag_test
