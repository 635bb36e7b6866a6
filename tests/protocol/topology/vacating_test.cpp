#include "protocol/link/relay_routes.hpp"
#include "protocol/message_version.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_force.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/vacating.hpp"
#include "protocol/topology/vnode_moves.hpp"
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

  /// Adds a bucket, and deals the table anew.
  bucket& add(const std::string& name, quorums numbers, bucket_mode mode = bucket_mode::eventual) {
    auto& b = now.buckets.emplace_back();
    b.name = name;
    b.id = b.db = static_cast<bucket_id>(now.buckets.size() - 1);
    b.mode = mode;
    b.set(numbers);
    now.owners = claim({}, now.members, now.partitions(), std::max(numbers.n, now.buckets[0].n));
    return b;
  }

  /// @returns true if a change has begun within this time.
  bool pass(int count) {
    for (; count > 0; --count) {
      clock += seconds{1};
      auto heard = heard_by_peers;
      for (const auto& m : now.members)
        if (auto i = to_index(m.id); down.count(i) + heard_by_n0_alone.count(i) == 0 && states[i] != fitness::slow)
          heard.insert(m.id);
      for (const auto& m : now.members)
        if (!down.contains(to_index(m.id))) {
          watch.on_heartbeat(m.id, to_id_ranges({heard.begin(), heard.end()}), states[to_index(m.id)], clock);
          facts.plan.state.progress[m.id].epoch = now.epoch;
        }
      facts.seen = watch.update(now, fitness::fit, clock);
      outlook = plan_vacating(now, facts);
      if (outlook.step) {
        auto moves = outlook.step->next.next != now.next || outlook.step->next.kept_beside != now.kept_beside;
        adopt(outlook.step->next);
        if (moves)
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
    for (int i = 0; i < 5 && now.job; ++i) {
      pass(1);
      if (auto step = next_step(now, facts.plan.state))
        adopt(step->next);
    }
    ASSERT_FALSE(now.job);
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
  /// The fewest owners that are up in any partition of the bucket.
  size_t live_copies(size_t bucket) const {
    size_t fewest = SIZE_MAX;
    for (uint32_t p = 0; p < now.partitions(); ++p) {
      auto owners = now.owners_of(static_cast<partition_id>(p), now.buckets[bucket]);
      EXPECT_EQ(owners.size(), now.buckets[bucket].n);
      auto is_up = [this](node_id x) { return !down.contains(to_index(x)); };
      fewest = std::min(fewest, static_cast<size_t>(std::count_if(owners.begin(), owners.end(), is_up)));
    }
    return fewest;
  }
  /// The partitions of the bucket that the node owns.
  std::set<uint32_t> owned(size_t bucket, uint32_t node) const {
    std::set<uint32_t> all;
    for (uint32_t p = 0; p < now.partitions(); ++p)
      if (now.owns(node_id{node}, static_cast<partition_id>(p), now.buckets[bucket]))
        all.insert(p);
    return all;
  }
  std::string note(uint32_t node) { return outlook.notes[node_id{node}]; }
  /// The status never counts down either.
  void expect_guard(uint32_t node, const std::string& words) {
    down.insert(node);
    for (int i = 0; i < 20; ++i) {
      EXPECT_FALSE(pass(1));
      EXPECT_EQ(note(node).find("will be"), std::string::npos) << note(node);
    }
    EXPECT_NE(note(node).find(words), std::string::npos) << note(node);
  }

  ring now;
  vacating_facts facts;
  vacating_outlook outlook;
  absence_watch watch{node_id{0}, seconds{0}};
  seconds clock{};
  std::set<uint32_t> down;
  std::map<uint32_t, fitness> states;
  std::set<node_id> heard_by_peers; ///< Although n0 does not hear them.
  std::set<uint32_t> heard_by_n0_alone;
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

TEST(Vacating, NamesTheObstacleIfNoCopyCanMove) {
  cluster{3}.expect_guard(2, "three voters");
  cluster(4, 1, {4, 3, 3}).expect_guard(3, "too few other nodes");
  cluster(5, 3, {3, 2, 2, {1}}).expect_guard(2, "has no other node");
  cluster(5, 1, {3, 1, 3}).expect_guard(4, "stale reads");
  cluster(5, 1, {3, 3, 1}).expect_guard(4, "stale reads");
  cluster(5, 1, {1, 1, 1}).expect_guard(4, "no other copy");
  cluster full{4};
  full.facts.plan.bytes = equal_sizes(64, 100);
  for (uint32_t node : {0, 1, 2})
    full.facts.plan.room[node_id{node}] = 100;
  full.expect_guard(3, "too little room");
  cluster paused{5};
  paused.adopt(allowed(plan_topology(paused.now, {set_weight{"n1", 2}}, {})).after);
  paused.adopt(allowed(pause_change(paused.now, true)));
  paused.expect_guard(4, "paused");
}

TEST(Vacating, CountsDownToThePlanThatItWillMake) {
  cluster c{5};
  c.add("scratch", {1, 1, 1});
  c.down = {4};
  c.pass(3);
  EXPECT_EQ(c.note(4), "will be vacated in 3 s, except for the copies that cannot move: bucket scratch has no other "
                       "copy of a partition");
  EXPECT_FALSE(c.outlook.is_blocked);
}

TEST(Vacating, RestoresEachBucketWhateverAnotherOneCannotDo) {
  const std::vector<quorums> immovable{{1, 1, 1}, {2, 1, 2}, {3, 1, 3}, {3, 3, 1}, {5, 3, 3}, {3, 2, 2, {1}}};
  for (const auto& numbers : immovable) {
    cluster c{5, 3};
    c.add("other", numbers);
    auto before = c.owned(1, 2);
    c.vacate(2); // The only node of its zone.
    EXPECT_EQ(c.live_copies(0), 3U);
    EXPECT_EQ(c.owned(1, 2), before);
    EXPECT_FALSE(c.now.is_readable_by(first_with_partial_vacating - 1));
    EXPECT_FALSE(c.pass(20));
    EXPECT_NE(c.note(2).find("bucket other"), std::string::npos) << c.note(2);
    EXPECT_TRUE(c.outlook.is_blocked);

    c.vacate(4);
    EXPECT_EQ(c.live_copies(0), 3U);

    c.down.clear();
    while (c.pass(20))
      c.finish();
    EXPECT_FALSE(c.now.uses_partial_vacating());
    EXPECT_GT(c.places_of(2), 0U);
    EXPECT_GT(c.places_of(4), 0U);
    EXPECT_EQ(c.live_copies(1), numbers.n);
  }
}

TEST(Vacating, MovesTheOtherOwnersOfAKeptRow) {
  cluster c{8, 3, {5, 3, 3, {2}}};
  c.now.members[5].zone = "zone0"; // n2 is now alone in its zone.
  c.add("plain", {3, 2, 2});
  for (auto& row : c.now.owners)
    row = {node_id{0}, node_id{1}, node_id{2}, node_id{3}, node_id{4}};
  c.vacate(2);
  c.vacate(4);
  EXPECT_EQ(c.now.owners_of(0, c.now.buckets[0]),
            (std::vector<node_id>{node_id{0}, node_id{1}, node_id{2}, node_id{3}, node_id{7}}));
  EXPECT_EQ(c.live_copies(1), 3U);
}

TEST(Vacating, KeepsAStrongPartitionWithoutAPrimaryAndWaitsForTheOthersOnly) {
  cluster c{5};
  c.now.buckets[0].mode = bucket_mode::strong;
  c.adopt(deal_roles(c.now).value());
  c.down = {4};
  ASSERT_TRUE(c.pass(7));
  for (auto& [vnode, roles] : c.now.roles) {
    auto next = owners_to_be(c.now, vnode);
    EXPECT_EQ(std::count(next.begin(), next.end(), node_id{4}), roles.primary == node_id{4} ? 1 : 0);
    roles.in_sync = roles.primary == node_id{4} ? std::set{node_id{4}} : std::set<node_id>{next.begin(), next.end()};
  }
  EXPECT_TRUE(roles_complete(c.now));
}

TEST(Vacating, TakesNoStrongReplicaFromAMemberThatIsBackWhileAnotherOneIsDown) {
  constexpr node_id primary{0}, down{1}, back{2}, taker{3};
  auto now = cluster{4}.now;
  now.buckets[0].mode = bucket_mode::strong;
  now.members[2].state = member_state::returned;
  now.owners = {{primary, down, taker}};
  now.kept[{0, 0}] = {primary, down, back};
  move_facts facts{{down}, {}, {{taker, UINT64_MAX}}};
  EXPECT_EQ(choose_moves(now, now.owners, facts, {}).kept, now.kept);
  facts.absent.clear();
  EXPECT_TRUE(choose_moves(now, now.owners, facts, {}).kept.empty());
}

TEST(Vacating, MovesWhatFitsOnTheDisksAndTheRestLater) {
  cluster c{4};
  c.facts.plan.bytes = equal_sizes(64, 100);
  c.facts.plan.room[node_id{1}] = 0;
  c.vacate(3);
  EXPECT_EQ(c.owned(0, 3).size(), 16U);
  EXPECT_FALSE(c.pass(20));
  c.facts.plan.room.clear();
  ASSERT_TRUE(c.pass(1));
  c.finish();
  EXPECT_EQ(c.live_copies(0), 3U);
  EXPECT_EQ(c.now.last_vacating, c.now.epoch - 1);
  EXPECT_TRUE(c.now.kept.empty());
}

TEST(Vacating, GivesUpTheMovesToADiskThatBecomesFull) {
  cluster c{5};
  c.down = {4};
  ASSERT_TRUE(c.pass(7));
  auto before = c.owned(0, 1);
  c.facts.full = {node_id{1}};
  c.facts.plan.room[node_id{1}] = 0;
  ASSERT_TRUE(c.pass(1));
  c.finish();
  EXPECT_EQ(c.owned(0, 1), before);
  EXPECT_EQ(c.live_copies(0), 3U);
}

TEST(Vacating, CountsNoOwnerThatReportsAnIncompleteCopy) {
  for (auto is_recent : {true, false}) {
    cluster c{5};
    const auto& row = c.now.owners[0];
    auto absent = to_index(std::max(row[0], row[1]));
    c.facts.plan.doubts.incomplete[row[2]] = {{0, 0}};
    c.facts.reported_in[row[2]] = is_recent ? UINT64_MAX : 0;
    c.vacate(absent);
    EXPECT_EQ(c.owned(0, absent), is_recent ? std::set<uint32_t>{0} : std::set<uint32_t>{});
  }
}

TEST(Vacating, LetsAReturnedMemberTakeTheCopiesThatCouldNotMove) {
  cluster c{5};
  c.add("wide", {4, 3, 3});
  c.vacate(4);
  c.vacate(3);
  c.down = {3};
  c.facts.plan.state.progress[node_id{4}].former = 1; // It cannot hand over its writes to the absent owner.
  ASSERT_TRUE(c.pass(9));
  c.finish();
  EXPECT_EQ(c.live_copies(1), 4U);
}

TEST(Vacating, LetsAReturnedMemberWaitForAShareIfItCannotRelieveAnother) {
  cluster c{5};
  c.add("everywhere", {5, 3, 3});
  c.vacate(4);
  c.down.insert(3);
  ASSERT_TRUE(c.pass(7));
  c.down = {3};
  EXPECT_FALSE(c.pass(9));
  EXPECT_TRUE(c.now.is_vacated(node_id{4}));
  c.finish();
  ASSERT_TRUE(c.pass(9)) << c.note(4);
  c.finish();
  EXPECT_FALSE(c.owned(0, 4).empty());
}

TEST(Vacating, KeepsNoRowsAndGivesNoEarlyVoteBesideAnOlderRelease) {
  cluster mixed{5}, plain{5};
  mixed.facts.too_old_for_parts = plain.facts.too_old_for_parts = "n1 is too old";
  mixed.add("scratch", {1, 1, 1});
  mixed.expect_guard(4, "bucket scratch has no other copy of a partition, and n1 is too old");
  plain.vacate(4);
  plain.down.clear();
  while (!plain.pass(1))
    EXPECT_TRUE(plain.now.is_readable_by(first_with_sites));
  EXPECT_TRUE(plain.now.is_readable_by(first_with_sites));
}

TEST(Vacating, LetsPlansGoOnAroundKeptRows) {
  const std::vector<topology_change> changes{join_node{node_named(9, "zone0")}, leave_node{"n0"}, set_weight{"n1", 3}};
  for (const auto& change : changes) {
    cluster c{5, 3};
    c.add("zoned", {3, 2, 2, {1}});
    c.add("scratch", {1, 1, 1});
    c.now.owners = claim({}, c.now.members, 64, 3);
    auto scratch = c.owned(2, 2);
    c.vacate(2);
    c.adopt(allowed(plan_topology(c.now, {change}, c.facts.plan)).after);
    c.finish();
    EXPECT_EQ(c.live_copies(0), 3U);
    EXPECT_EQ(c.live_copies(1), 2U);
    EXPECT_EQ(c.owned(1, 2).size(), 64U);
    EXPECT_EQ(c.owned(2, 2), scratch);
  }
}

TEST(Vacating, WarnsThatARemovalLosesTheKeptRows) {
  cluster c{5};
  c.add("scratch", {1, 1, 1});
  c.vacate(4);
  auto plan = allowed(plan_topology(c.now, {remove_node{"n4"}}, c.facts.plan));
  EXPECT_EQ(plan.lost, c.owned(1, 4).size());
  EXPECT_FALSE(plan.warnings.empty());
  auto before = c.now;
  c.adopt(plan.after);
  EXPECT_EQ(c.now.since_of(before.kept.begin()->first.partition), c.now.epoch);
  EXPECT_EQ(allowed(cancel_change(c.now)).kept, before.kept);
  c.finish();
  EXPECT_EQ(c.live_copies(1), 1U);
  EXPECT_TRUE(c.now.kept.empty());
}

TEST(Vacating, RefusesARemovalThatLeavesNoNodeForTheKeptCopies) {
  cluster c{5};
  c.add("wide", {5, 3, 3});
  c.vacate(4);
  EXPECT_NE(why_refused(plan_topology(c.now, {remove_node{"n4"}}, c.facts.plan)).find("only 4"), std::string::npos);
}

TEST(Vacating, JoinsAnOperatorsChangeThatADeathHasStalled) {
  cluster c{5};
  c.adopt(allowed(plan_topology(c.now, {set_weight{"n4", 2}}, {})).after);
  c.vacate(4);
  EXPECT_EQ(c.live_copies(0), 3U);
}

TEST(Vacating, ConfinesTheOutageOfASiteToThatSite) {
  cluster c{9, 3};
  auto before = c.owned(0, 2);
  c.down = {2, 5};
  c.vacate(3);
  EXPECT_EQ(c.owned(0, 2), before);
  EXPECT_FALSE(c.now.is_vacated(node_id{2}));
  for (auto p : c.owned(0, 3))
    EXPECT_TRUE(c.owned(0, 2).count(p) + c.owned(0, 5).count(p) > 0) << "Two of its three owners are up.";
  c.down = {3};
  ASSERT_TRUE(c.pass(2));
  c.finish();
  EXPECT_EQ(c.live_copies(0), 3U);
}

TEST(Vacating, CountsNoOutageInAZoneWhoseNodesAreReplaced) {
  for (auto waits : {true, false}) { // The next newcomer may also come before the last dead one is vacated.
    cluster c{3, 3};
    c.now.settings = c.now.settings.with({{setting::served, "on"}});
    for (uint32_t dead : {2, 3, 4}) {
      c.down.insert(dead);
      c.adopt(allowed(plan_admission(c.now, node_named(dead + 1, "zone2"), c.facts.plan)).after);
      if (waits || dead == 4)
        c.vacate(dead);
    }
    EXPECT_EQ(c.live_copies(0), 3U);
  }
}

TEST(Vacating, TreatsASlowMemberAsAbsentUnlessAnotherNodeReachesIt) {
  cluster c{5};
  c.states[4] = fitness::slow;
  c.heard_by_peers = {node_id{4}};
  EXPECT_FALSE(c.pass(20));
  c.heard_by_peers.clear();
  ASSERT_TRUE(c.pass(7));
  c.finish();
  c.vacate(3);
  EXPECT_EQ(c.places_of(4), 0U);
  EXPECT_FALSE(c.now.members[4].votes());
}

TEST(Vacating, GivesTheVoteBackAtOnceAndTakesItAgain) {
  cluster c{6};
  c.vacate(5);
  c.down.insert(4);
  ASSERT_TRUE(c.pass(7));
  c.down = {4};
  c.pass(1);
  EXPECT_TRUE(c.now.members[5].votes()) << "A change is under way, and another member is away.";
  EXPECT_TRUE(c.now.members[5].is_vacated());
  c.down = {4, 5};
  c.pass(4);
  EXPECT_TRUE(c.now.members[5].votes());
  c.pass(3);
  EXPECT_FALSE(c.now.members[5].votes());
}

TEST(Vacating, VacatesAMemberWhoseCopiesStayIfThatLetsOthersMove) {
  cluster c{6, 1, {5, 1, 1}};
  c.now.owners.assign(c.now.partitions(), {node_id{0}, node_id{1}, node_id{2}, node_id{4}, node_id{5}});
  c.down = {4, 5};
  ASSERT_TRUE(c.pass(7)) << c.note(4);
  c.finish();
  EXPECT_EQ(c.live_copies(0), 4U);
}

TEST(Vacating, GivesNoVoteToAMemberThatOnlyAMinorityHears) {
  cluster c{5};
  c.vacate(4);
  c.down.clear();
  c.heard_by_n0_alone = {4};
  EXPECT_FALSE(c.pass(10));
  EXPECT_FALSE(c.now.members[4].votes());
  c.heard_by_n0_alone.clear();
  c.pass(1);
  EXPECT_TRUE(c.now.members[4].votes());
}

TEST(Vacating, LeavesAStrongPartitionWithTheNextOwnerThatAloneHasIt) {
  cluster c{5, 1, {1, 1, 1}};
  c.now.buckets[0].mode = bucket_mode::strong;
  c.adopt(deal_roles(c.now).value());
  auto& [vnode, roles] = *std::find_if(c.now.roles.begin(), c.now.roles.end(),
                                       [](const auto& x) { return x.second.primary == node_id{1}; });
  auto partition = vnode.partition;
  c.now.next = c.now.owners;
  c.now.next[partition] = {node_id{2}};
  c.now.job = topology_job{c.now.epoch, {"return n2"}, false, c.now.members, {}};
  roles.in_sync = {roles.primary = node_id{2}};
  c.down = {2};
  c.pass(8);
  c.finish();
  EXPECT_EQ(c.now.owners_of(partition, c.now.buckets[0]), std::vector{node_id{2}});
}

TEST(Vacating, CountsLocalQuorumsInEachZone) {
  const quorums local{6, 2, 2, {3, true, true}};
  cluster apart{10, 2, local}, together{10, 2, local};
  apart.now.buckets[0].sloppy = together.now.buckets[0].sloppy = false;
  apart.down = {8};
  apart.vacate(9);
  EXPECT_EQ(apart.places_of(8) + apart.places_of(9), 0U);
  together.down = {7};
  together.vacate(9);
  for (auto p : together.owned(0, 9))
    EXPECT_EQ(together.owned(0, 7).count(p), 1U) << "Its zone has a majority.";
  EXPECT_FALSE(together.owned(0, 9).empty());
}

TEST(Vacating, PlansAgainAfterASecondDeath) {
  cluster c{5, 1, {3, 1, 1}};
  c.down = {4};
  ASSERT_TRUE(c.pass(7));
  c.vacate(3);
  EXPECT_EQ(c.places_of(3) + c.places_of(4), 0U);
}

TEST(Vacating, GivesUpOnlyTheMovesThatASecondDeathStalls) {
  cluster c{5};
  auto third = c.owned(0, 3), fourth = c.owned(0, 4);
  std::set<uint32_t> both;
  std::set_intersection(third.begin(), third.end(), fourth.begin(), fourth.end(), std::inserter(both, both.end()));
  c.down = {4};
  ASSERT_TRUE(c.pass(7));
  c.vacate(3);
  EXPECT_EQ(c.owned(0, 3), both);
  EXPECT_EQ(c.owned(0, 4), both);
  c.pass(1);
  EXPECT_NE(c.note(4).find("bucket default has too few owners up"), std::string::npos) << c.note(4);
}

/// The owner n3 dies before it learns that the vacating of n4 is complete, so both may still serve their partitions.
struct unsettled_cluster : cluster {
  unsettled_cluster() : cluster{6}, first(now) {
    down = {4};
    EXPECT_TRUE(pass(7));
    pass(1);
    adopt(next_step(now, facts.plan.state).value().next);
    down.insert(3);
    EXPECT_TRUE(pass(7)) << note(3);
  }
  /// Rule R4 must hold for exactly the partitions that both have owned.
  void expect_writes_to_former_owners() {
    auto epoch_of = [this](node_id x) { return facts.plan.state.progress[x].epoch; };
    size_t shared = 0;
    const auto& b = now.buckets[0];
    for (auto p : partitions_in_use(now, b)) {
      auto is_shared = first.owns(node_id{3}, p, b) && first.owns(node_id{4}, p, b);
      shared += is_shared ? 1 : 0;
      if (is_shared) {
        EXPECT_TRUE(may_be_read_from_former(now, p, b, epoch_of)) << p;
        EXPECT_EQ(now.also_written(p, b), first.owners_of(p, b)) << p;
        EXPECT_TRUE(now.owns(node_id{3}, p, b)) << p;
      }
    }
    EXPECT_GT(shared, 0U);
  }

  ring first;
};

TEST(Vacating, MovesTheOtherPartitionsWhileSomeCannotSettle) {
  unsettled_cluster c;
  c.expect_writes_to_former_owners();
  c.pass(1);
  c.adopt(next_step(c.now, c.facts.plan.state).value().next);
  c.pass(2);
  c.expect_writes_to_former_owners();
  EXPECT_EQ(waits_for(c.now, c.facts.plan.state), "to be heard by n3, n4");
  EXPECT_NE(c.note(3).find("have not learned of its last move"), std::string::npos) << c.note(3);
  for (auto p : c.owned(0, 3))
    EXPECT_TRUE(c.first.owns(node_id{4}, static_cast<partition_id>(p), c.now.buckets[0])) << p;

  c.down = {3};
  c.finish();
  ASSERT_TRUE(c.pass(2));
  c.finish();
  EXPECT_EQ(c.owned(0, 3), std::set<uint32_t>{});
}

TEST(Vacating, KeepsFormerOwnersThroughACancelAPlanAndAForcedEpoch) {
  unsettled_cluster c;
  auto joint = c.now;
  auto planned = plan_topology(joint, {rebalance{}}, c.facts.plan);
  EXPECT_NE(std::get<refused>(planned).why.find("is not settled yet"), std::string::npos);
  c.now = std::get<ring>(cancel_change(joint));
  EXPECT_TRUE(c.now.job) << "`crema ctl jobs` must show what is left";
  c.expect_writes_to_former_owners();

  force_given given{c.facts.plan, {node_id{0}, node_id{1}}, {}, [](const ring& x) { return x.epoch + 100; }};
  auto forced = std::get<topology_plan>(plan_force(joint, {"n2", "n5"}, given)).after;
  EXPECT_TRUE(is_settling(forced));
  EXPECT_EQ(decode_ring(encode_ring(forced)), forced);
  for (const auto& [vnode, row] : joint.unsettled) {
    auto written = forced.also_written(vnode.partition, forced.buckets[0]);
    EXPECT_EQ(std::count(written.begin(), written.end(), node_id{4}), 1);
  }
}

TEST(Vacating, GivesUpTheMoveOfAStrongPartitionThatHasLostItsLastCopy) {
  cluster c{5, 1, {1, 1, 1}};
  c.now.buckets[0].mode = bucket_mode::strong;
  c.adopt(deal_roles(c.now).value());
  auto lost = std::find_if(c.now.roles.begin(), c.now.roles.end(), [](const auto& x) {
                return x.second.primary == node_id{1};
              })->first;
  c.now.next = c.now.owners;
  c.now.next[lost.partition] = {node_id{2}};
  c.now.job = topology_job{c.now.epoch, {"return n2"}, false, c.now.members, {}};
  c.facts.plan.state.directories[node_id{1}] = 77;
  auto admitted = next_step(c.now, c.facts.plan.state).value().next;
  note_named(c.now, admitted);
  c.adopt(admitted);
  c.finish();
  EXPECT_EQ(c.now.owners_of(lost.partition, c.now.buckets[0]), std::vector{node_id{1}});
}

TEST(Vacating, KeepsOnlyTheStrongPartitionsThatHaveLostKeys) {
  cluster c{5, 1, {1, 1, 1}};
  c.now.buckets[0].mode = bucket_mode::strong;
  c.adopt(deal_roles(c.now).value());
  auto owned = c.owned(0, 1);
  c.now.next = c.now.owners;
  c.now.job = topology_job{c.now.epoch, {"return n2"}, false, c.now.members, {}};
  size_report report;
  for (auto p : owned) {
    c.now.next[p] = {node_id{2}};
    if (p != *owned.begin())
      report.vnodes.push_back({{0, static_cast<partition_id>(p)}, 1, 1});
  }
  c.facts.plan.state.directories[node_id{1}] = c.now.members[1].directory;
  c.facts.plan.doubts = doubts_about(c.now, c.facts.plan.state, {{node_id{1}, &report}});
  EXPECT_FALSE(c.pass(1));
  c.facts.plan.doubts.damaged = {node_id{1}};
  EXPECT_TRUE(c.pass(1));
  EXPECT_EQ(c.now.kept_beside, (kept_rows{{{0, static_cast<partition_id>(*owned.begin())}, {node_id{1}}}}));
}

TEST(Vacating, LeavesTheFirstEpochToAdmitANewDisk) {
  cluster c{4};
  for (auto& m : c.now.members)
    c.facts.plan.directories[m.id] = std::exchange(m.directory, 0);
  c.now.epoch = 1;
  c.pass(2);
  EXPECT_EQ(c.now.epoch, 1U) << "the configuration file still decides";
  c.facts.with_new_disks = {node_id{1}};
  c.facts.plan.directories[node_id{1}] = 77;
  c.pass(1);
  EXPECT_EQ(c.now.epoch, 2U);
  EXPECT_EQ(c.now.members[1].directory, 77U);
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
  now.members[2].state = member_state::vacated;
  EXPECT_TRUE(is_complete_with({a, taker}));
  EXPECT_FALSE(is_complete_with({a, down}));
  EXPECT_FALSE(is_complete_with({a, absent, taker}));
}

TEST(Vacating, NoChangeWaitsForAStrongPartitionThatStays) {
  auto now = cluster{4}.now;
  now.buckets[0].mode = bucket_mode::strong;
  now.owners = now.next = {{node_id{0}, node_id{1}, node_id{2}}};
  now.roles[{now.buckets[0].id, 0}] = {2, 2, node_id{0}, {node_id{0}, node_id{1}}};
  EXPECT_TRUE(roles_complete(now));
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

TEST(Vacating, PromisesNothingAfterAProposalHasFoundNoMajority) {
  cluster c{4};
  c.facts.lacks_votes = true;
  c.down = {3};
  ASSERT_TRUE(c.pass(7)) << "it is still proposed";
  EXPECT_NE(c.note(3).find("is not vacated: too few members can vote"), std::string::npos) << c.note(3);
}

TEST(Vacating, LetsAReturnedMemberStandInForTheNextAbsentOne) {
  cluster c{4};
  c.vacate(3);
  c.down.clear();
  c.vacate(2);
  EXPECT_EQ(c.places_of(3), c.now.partitions());
}

TEST(Vacating, SpreadsTheCopiesOverTheZoneOfAMemberThatStandsIn) {
  cluster c{5, 3}; // n2 is alone in its zone.
  c.vacate(2);
  c.down.clear();
  c.facts.plan.state.progress[node_id{2}].former = 1; // So it gets no share by itself.
  ASSERT_FALSE(c.pass(7));
  c.vacate(4);
  ASSERT_FALSE(c.now.is_vacated(node_id{2}));
  for (const auto& row : c.now.owners)
    EXPECT_EQ((std::set{c.now.find(row[0])->zone, c.now.find(row[1])->zone, c.now.find(row[2])->zone}).size(), 3U);
}

TEST(Vacating, LetsAMemberThatIsJustBackStandInForTheLastOneOfItsZone) {
  cluster c{6, 3};
  c.vacate(4);
  c.down = {4, 1};
  ASSERT_FALSE(c.pass(3));
  c.down = {1};
  ASSERT_TRUE(c.pass(9));
  c.finish();
  EXPECT_TRUE(c.now.is_vacated(node_id{1}));
  EXPECT_EQ(c.places_of(4), c.now.partitions());
}

/// The member gets no share by itself while another one is down.
TEST(Vacating, LetsAReturnedMemberStandInForOneThatIsRemoved) {
  for (auto c : {cluster{4}, cluster{6, 2, {4, 3, 3, {2}}}}) {
    c.vacate(3);
    c.facts.after = {};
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
