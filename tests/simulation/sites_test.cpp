#include "apps/simulation/sites/ring_audit.hpp"
#include "tests/simulation/hand_made.hpp"

namespace crema::simulation::test::sites {

/// n1 and n2 are in the east, and n3 is in the west.
class ZoneChecks : public hand_made {
protected:
  void set_numbers(const protocol::quorums& x) {
    ownerships.push_back({ownerships.empty() ? sim_time{} : now, {0, 1, 2}, {}, x, {"east", "east", "west"}});
  }
  std::string finding_of_empty_read(size_t node) {
    auto op = read(0, {});
    op.node = node;
    add(op);
    return finding();
  }

  const protocol::quorums local{3, 1, 1, {2, true, true}}, global{3, 2, 2, {2, false, false}};
  const std::string stale = "quorum reads see acknowledged writes";
};

TEST_F(ZoneChecks, ALocalReadMayMissOnlyTheWritesOfOtherZones) {
  set_numbers(local);
  put(0, 1, "a");
  EXPECT_EQ(finding_of_empty_read(2), "");
  EXPECT_EQ(finding_of_empty_read(1), stale);
}

TEST_F(ZoneChecks, ASloppyBucketPromisesNothingWithinAZone) {
  cluster.buckets[0].sloppy = true;
  set_numbers(local);
  put(0, 1, "a");
  EXPECT_EQ(finding_of_empty_read(1), "");
}

TEST_F(ZoneChecks, EveryZoneHasTheWritesFromBeforeASwitchToLocal) {
  set_numbers(global);
  put(0, 1, "a");
  set_numbers(local);
  EXPECT_EQ(finding_of_empty_read(2), stale);
}

constexpr node_id e1{0}, e2{1}, e3{2}, w1{3}, w2{4}, w3{5};

/// The one partition has two owners in each zone.
protocol::ring two_sites() {
  protocol::ring ring;
  for (uint32_t id = 0; id < 6; ++id) {
    auto& m = ring.members.emplace_back();
    m.id = node_id{id};
    m.zone = id < 3 ? "east" : "west";
  }
  ring.buckets.emplace_back().set({4, 2, 2, {2, true, true}});
  ring.buckets[0].sloppy = false;
  ring.owners = {{e1, w1, e2, w2}};
  return ring;
}

TEST(RingAudit, FindsAZoneWithTooFewOwnersAndAVacatedOwner) {
  auto ring = two_sites();
  EXPECT_EQ(fault_of_table(ring), "");
  ring.next = {{e1, w1, e2, e3}};
  EXPECT_NE(fault_of_table(ring), "");
  ring.members[4].state = protocol::member_state::vacated;
  ring.next = {{e1, w1, e2, w3}};
  EXPECT_EQ(fault_of_table(ring), "");
  ring.next.clear();
  EXPECT_NE(fault_of_table(ring), "");
}

TEST(RingAudit, ExcusesOnlyTheCopiesThatCannotMove) {
  auto ring = two_sites();
  EXPECT_FALSE(may_block_vacating(ring, {e1}));
  EXPECT_FALSE(may_block_vacating(ring, {e1, w3}));
  EXPECT_TRUE(may_block_vacating(ring, {e1, e3}));
  EXPECT_TRUE(may_block_vacating(ring, {e1, w1}));
  auto& scratch = ring.buckets.emplace_back();
  scratch.id = 1;
  scratch.set({1, 1, 1});
  EXPECT_FALSE(may_block_vacating(ring, {e1}));
  ring.owners = {{e3, w1, e2, w2}};
  ring.kept[{1, 0}] = {e1};
  EXPECT_TRUE(may_block_vacating(ring, {e1}));
}

} // namespace crema::simulation::test::sites
