#include "protocol/link/relay_routes.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/vacating.hpp"
#include "tests/protocol/topology_life.hpp"

namespace crema::protocol::vacating_test {
namespace {

using std::chrono::seconds;

/// The view of n0, which hears all members that are not `down`.
struct cluster {
  explicit cluster(uint32_t nodes, uint32_t zones = 1, quorums numbers = {})
      : now(first_ring(in_zones(members(nodes), zones), numbers.n)) {
    now.buckets.emplace_back().name = "default";
    now.buckets[0].set(numbers);
    facts.after = seconds{5};
  }

  /// @returns true if a change has begun within this time.
  bool pass(int count) {
    for (; count > 0; --count) {
      clock += seconds{1};
      for (const auto& m : now.members)
        if (down.count(to_index(m.id)) == 0) {
          watch.on_heartbeat(m.id, to_id_ranges(heard_by_peers), states[to_index(m.id)], clock);
          facts.plan.state.progress[m.id].epoch = now.epoch;
        }
      facts.seen = watch.update(now, fitness::fit, clock);
      outlook = plan_vacating(now, facts);
      if (outlook.step) {
        adopt(outlook.step->next);
        return true;
      }
    }
    return false;
  }
  void adopt(const ring& next) {
    EXPECT_EQ(decode_ring(encode_ring(next)), next);
    watch.on_epoch(now, next);
    now = next;
  }
  void finish() {
    while (now.job) {
      pass(1);
      adopt(next_step(now, facts.plan.state).value().next);
    }
  }
  void vacate(uint32_t node) {
    down.insert(node);
    ASSERT_TRUE(pass(7)) << note(node);
    finish();
  }
  size_t places_of(uint32_t node) const {
    size_t count = 0;
    for (const auto& row : now.owners)
      count += static_cast<size_t>(std::count(row.begin(), row.end(), node_id{node}));
    return count;
  }
  std::string note(uint32_t node) { return outlook.notes[node_id{node}]; }
  void expect_guard(uint32_t node, const std::string& words) {
    down.insert(node);
    EXPECT_FALSE(pass(20));
    EXPECT_NE(note(node).find(words), std::string::npos) << note(node);
  }

  ring now;
  vacating_facts facts;
  vacating_outlook outlook;
  absence_watch watch{node_id{0}, seconds{0}};
  seconds clock{};
  std::set<uint32_t> down;
  std::map<uint32_t, fitness> states;
  std::vector<node_id> heard_by_peers;
};

TEST(Vacating, MovesOnlyThePlacesOfTheAbsentMemberAndKeepsIt) {
  for (uint32_t nodes : {5, 50}) {
    cluster c{nodes};
    for (uint32_t dead : {4, 3}) {
      auto before = c.now.owners;
      auto places = c.places_of(dead);
      c.vacate(dead);
      EXPECT_EQ(moved(before, c.now.owners), places);
      EXPECT_EQ(c.places_of(dead), 0U);
      EXPECT_EQ(c.now.last_vacating, c.now.epoch - 1);
    }
    EXPECT_EQ(c.now.members.size(), nodes);
    EXPECT_FALSE(next_step(c.now, c.facts.plan.state));
  }
}

TEST(Vacating, WaitsWhileAPeerHearsTheMember) {
  cluster c{5};
  c.down = {4};
  c.heard_by_peers = {node_id{4}};
  EXPECT_FALSE(c.pass(20));
}

TEST(Vacating, TreatsAnUnfitMemberAsAbsentButNotADrainedOne) {
  cluster c{5};
  c.heard_by_peers = {node_id{4}};
  c.states[4] = fitness::drained;
  EXPECT_FALSE(c.pass(20));
  c.states[4] = fitness::unfit;
  ASSERT_TRUE(c.pass(7));
  c.finish();
  EXPECT_EQ(c.places_of(4), 0U);
  EXPECT_FALSE(c.pass(20));
  c.states[4] = fitness::fit;
  EXPECT_TRUE(c.pass(7));
}

TEST(Vacating, NeedsAMajorityThatIsFit) {
  cluster c{5};
  c.states[2] = c.states[3] = fitness::unfit;
  c.expect_guard(4, "no majority");
}

TEST(Vacating, CountsAnewAfterAnOutageAPauseOrACancel) {
  cluster c{6, 3};
  c.down = {2};
  c.expect_guard(5, "zone \"zone2\" has lost most");
  c.down = {5};
  EXPECT_FALSE(c.pass(5));
  c.down = {3, 4, 5};
  c.expect_guard(5, "no majority");
  c.down = {5};
  EXPECT_FALSE(c.pass(5));
  c.clock += seconds{60};
  EXPECT_FALSE(c.pass(5));
  ASSERT_TRUE(c.pass(1));
  c.adopt(allowed(cancel_change(c.now)));
  EXPECT_FALSE(c.pass(5));
  c.vacate(5);
  EXPECT_EQ(c.places_of(2), c.now.partitions());
}

TEST(Vacating, NamesTheGuardThatHolds) {
  cluster{3}.expect_guard(2, "three voters");
  cluster(4, 1, {4, 3, 3}).expect_guard(3, "too few other nodes");
  cluster(5, 3).expect_guard(2, "has no other node");
  cluster(5, 1, {3, 1, 3}).expect_guard(4, "stale reads");
  cluster(5, 1, {3, 3, 1}).expect_guard(4, "stale reads");
  cluster full{4};
  full.facts.plan.bytes = equal_sizes(64, 100);
  full.facts.room[node_id{1}] = 1000;
  full.expect_guard(3, "too little room");
  cluster busy{5};
  busy.adopt(allowed(plan_topology(busy.now, {set_weight{"n1", 2}}, {})).after);
  busy.expect_guard(4, "operator");
  cluster strong{5};
  strong.now.buckets[0].mode = bucket_mode::strong;
  strong.adopt(deal_roles(strong.now).value());
  strong.expect_guard(4, "without a primary");
}

TEST(Vacating, CountsLocalQuorumsInEachZone) {
  const quorums local{6, 2, 2, {3, true, true}};
  cluster apart{10, 2, local}, together{10, 2, local};
  apart.now.buckets[0].sloppy = together.now.buckets[0].sloppy = false;
  apart.down = {8};
  apart.vacate(9);
  EXPECT_EQ(apart.places_of(8) + apart.places_of(9), 0U);
  together.down = {7};
  together.expect_guard(9, "stale reads");
}

TEST(Vacating, PlansAgainAfterASecondDeath) {
  cluster c{5, 1, {3, 1, 1}};
  c.down = {4};
  ASSERT_TRUE(c.pass(7));
  c.vacate(3);
  EXPECT_EQ(c.places_of(3) + c.places_of(4), 0U);
}

TEST(Vacating, ReportsASecondDeathThatStallsIt) {
  cluster c{5};
  c.down = {4};
  ASSERT_TRUE(c.pass(7));
  c.down = {3};
  c.expect_guard(4, "is being vacated, but bucket default has too few owners up");
  EXPECT_TRUE(c.outlook.is_blocked);
}

TEST(Vacating, WaitsOnlyForTheNewOwnersOfAStrongPartition) {
  constexpr node_id a{0}, down{1}, absent{2}, taker{3};
  auto now = cluster{4}.now;
  now.buckets[0].mode = bucket_mode::strong;
  now.owners = {{a, down, absent}};
  now.next = {{a, down, taker}};
  auto is_complete_with = [&](const std::set<node_id>& in_sync) {
    now.roles[{now.buckets[0].id, 0}] = {2, 2, a, in_sync};
    return roles_complete(now);
  };
  EXPECT_FALSE(is_complete_with({a, taker}));
  now.members[2].state = member_state::vacated;
  EXPECT_TRUE(is_complete_with({a, taker}));
  EXPECT_FALSE(is_complete_with({a, down}));
  EXPECT_FALSE(is_complete_with({a, absent, taker}));
}

TEST(Vacating, LetsAMemberLeaveOnlyAfterItsReturn) {
  cluster c{5};
  c.vacate(4);
  EXPECT_NE(why_refused(plan_topology(c.now, {leave_node{"n4"}}, c.facts.plan)).find("`remove n4`"), std::string::npos);
  c.down.clear();
  c.pass(1);
  c.facts.plan.state.directories[node_id{4}] = c.now.members[4].directory;
  EXPECT_EQ(allowed(plan_topology(c.now, {leave_node{"n4"}}, c.facts.plan)).moved, 0U);
}

TEST(Vacating, GivesAShareToAMemberThatHasHandedOverItsWrites) {
  cluster c{4};
  c.vacate(3);
  c.down.clear();
  c.facts.plan.state.progress[node_id{3}].former = 1;
  EXPECT_FALSE(c.pass(20));
  c.facts.plan.state.progress[node_id{3}].former = 0;
  ASSERT_TRUE(c.pass(1));
  c.adopt(allowed(cancel_change(c.now)));
  EXPECT_TRUE(c.now.find("n3")->is_vacated());
  ASSERT_TRUE(c.pass(7));
  c.finish();
  EXPECT_EQ(c.places_of(3), 48U);
}

TEST(Vacating, LetsAReturnedMemberStandInForTheNextAbsentOne) {
  cluster c{4};
  c.vacate(3);
  c.down.clear();
  c.vacate(2);
  EXPECT_EQ(c.places_of(3), c.now.partitions());
}

/// The member gets no share by itself while another one is down.
TEST(Vacating, LetsAReturnedMemberStandInForOneThatIsRemoved) {
  for (auto c : {cluster{4}, cluster{6, 2, {4, 3, 3, {2}}}}) {
    c.vacate(3);
    c.adopt(allowed(plan_topology(c.now, {set_weight{"n0", 2}}, {})).after);
    c.down = {1};
    EXPECT_FALSE(c.pass(20));
    EXPECT_NE(why_refused(plan_topology(c.now, {remove_node{"n1"}}, c.facts.plan)), "");
    c.facts.plan.state.directories[node_id{3}] = c.now.members[3].directory;
    auto plan = allowed(plan_topology(c.now, {remove_node{"n1"}}, c.facts.plan));
    ASSERT_TRUE(plan.after.job);
    EXPECT_EQ(plan.after.job->changes.back(), "return n3");
    c.adopt(plan.after);
    c.finish();
    EXPECT_EQ(c.now.find("n1"), nullptr);
    EXPECT_EQ(c.places_of(3), c.now.partitions());
  }
}

TEST(Vacating, ReturnsNoMemberForARemovalThatDoesNotNeedIt) {
  cluster c{5};
  c.vacate(4);
  c.down = {1};
  c.pass(1);
  c.facts.plan.state.directories[node_id{4}] = c.now.members[4].directory;
  EXPECT_TRUE(allowed(plan_topology(c.now, {remove_node{"n1"}}, c.facts.plan)).after.find("n4")->is_vacated());
}

TEST(Vacating, LeavesNothingForARemovalToCopy) {
  cluster c{7};
  c.vacate(6);
  auto plan = allowed(plan_topology(c.now, {remove_node{"n6"}}, {}));
  EXPECT_EQ(plan.moved, 0U);
  c.adopt(plan.after);
  c.finish();
  EXPECT_EQ(c.now.find("n6"), nullptr);
}

} // namespace
} // namespace crema::protocol::vacating_test
