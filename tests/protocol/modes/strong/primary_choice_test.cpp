#include "protocol/modes/strong/primary_choice.hpp"

#include "protocol/modes/strong/client_zone.hpp"
#include "protocol/modes/strong/primary_spread.hpp"
#include "protocol/topology/role_requests.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::primary_choice_test {
namespace {

using namespace std::chrono_literals;
constexpr node_id a1{0}, a2{1}, b1{2}, b2{3}, c1{4};
constexpr vnode_id only{0, 0};

/// Five nodes in three zones own one partition, which a1 leads.
struct PrimaryChoice : testing::Test {
  PrimaryChoice() {
    known.epoch = 2;
    known.members = {
        {a1, "a1", "h", "a"}, {a2, "a2", "h", "a"}, {b1, "b1", "h", "b"}, {b2, "b2", "h", "b"}, {c1, "c1", "h", "c"}};
    known.next_id = 5;
    known.owners = {{a1, b1, c1, a2, b2}};
    known.since = {2};
    known.buckets.resize(1);
    known.buckets[0].mode = bucket_mode::strong;
    known.buckets[0].n = 5;
    roles() = {2, 2, a1, {a1, a2, b1, b2, c1}};
  }
  partition_roles& roles() { return known.roles[only]; }
  primary_choice choice() const { return {known, only, leases, clients.name()}; }
  /// @param rates requests per second.
  void send(const request_origins::counts& rates, std::chrono::seconds time) {
    for (auto end = now + time; now < end; now += 1s) {
      for (auto [node, rate] : rates)
        totals[node] += rate;
      clients.on_time(totals, known, now);
    }
  }
  void hand_over(node_id to) { clients.on_promotion(known, only, std::exchange(roles().primary, to), now); }

  ring known;
  lease_instant now{2h};
  node_leases leases{a1, {}, 2, now};
  request_origins::counts totals;
  client_zone clients;
};

TEST_F(PrimaryChoice, NamesTheFirstFitOwnerInThePrimaryZoneAndElseFollowsTheClients) {
  known.buckets[0].primary_zone = "b";
  send({{c1, 100}}, 10s);
  EXPECT_EQ(choice().best(c1), b1);
  EXPECT_EQ(choice().best(b2), b2);
  roles().in_sync.erase(b1);
  EXPECT_EQ(choice().best({}), b2);
  leases.set_pace(b2, {peer_pace::probation});
  EXPECT_EQ(choice().best({}), c1);
}

TEST_F(PrimaryChoice, MovesToALaggingOwnerOnlyToEnterThePrimaryZone) {
  leases.set_pace(b1, {peer_pace::quick, false, false, true});
  EXPECT_EQ(choice().best(b1), a1);
  known.buckets[0].primary_zone = "b";
  EXPECT_EQ(choice().best({}), b1);
  roles().primary = b2;
  EXPECT_EQ(choice().best({}), b2);
}

TEST_F(PrimaryChoice, DoesNotMoveToAnOwnerThatIsNoBetter) {
  roles().primary = b2;
  EXPECT_EQ(choice().best({}), a1);
  roles().in_sync.erase(a1);
  EXPECT_EQ(choice().best({}), b2);
}

TEST_F(PrimaryChoice, FollowsAFewRequestsThroughSeveralNodesButNoBurst) {
  send({{c1, 1000}}, 1s);
  send({}, 20s);
  EXPECT_EQ(choice().best({}), a1);
  send({{b1, 1}, {b2, 1}}, 10s);
  EXPECT_EQ(choice().best({}), b1);
}

TEST_F(PrimaryChoice, AShareBetweenHalfAndThreeQuartersChangesNothing) {
  send({{a1, 35}, {b2, 65}}, 60s);
  EXPECT_EQ(choice().best({}), a1);
  send({{a1, 25}, {b2, 75}}, 10s);
  send({{a1, 35}, {b2, 65}}, 60s);
  EXPECT_EQ(choice().best({}), b1);
  send({{a1, 30}, {b2, 30}, {c1, 30}}, 10s);
  EXPECT_EQ(choice().best({}), a1);
}

TEST_F(PrimaryChoice, ASuccessorKeepsTheRoleThroughABreakUnlessItWasAFailover) {
  hand_over(b1);
  send({}, 30min);
  EXPECT_EQ(choice().best({}), b1);
  hand_over(a1);
  EXPECT_EQ(choice().best({}), a1);
  roles().in_sync.erase(a1);
  hand_over(c1);
  roles().in_sync.insert(a1);
  EXPECT_EQ(choice().best({}), a1);
}

TEST_F(PrimaryChoice, DrainsAndFailoversPreferTheZoneButDoNotWaitForIt) {
  known.buckets[0].primary_zone = "c";
  std::map<node_id, size_t> gained{{c1, 9}};
  EXPECT_EQ(choice().successor(gained), c1);
  for (auto last : {c1, b2}) {
    role_requests requests{std::make_shared<const ring>(known), 0ms};
    for (auto voter : {b1, last})
      requests.add(known.epoch, roles_without(known, a1, {voter}), 0ms);
    EXPECT_EQ(requests.take(0ms).at(only).primary, last == c1 ? c1 : b1);
  }
}

TEST_F(PrimaryChoice, ANewBucketBeginsInItsZoneAndSentinelFollowsThePrimary) {
  known.buckets[0].primary_zone = "b";
  EXPECT_TRUE(preferred_masters(known).empty());
  known.roles.clear();
  EXPECT_EQ(preferred_masters(deal_roles(known).value_or(known)), (std::set{b1, b2}));
}

TEST_F(PrimaryChoice, MovesToItsAssignedOwnerIfThatIsFitAndElseOnlyIntoThePrimaryZone) {
  roles().primary = c1;
  EXPECT_EQ(choice().toward(b2), b2);
  leases.set_pace(b2, {peer_pace::probation});
  EXPECT_EQ(choice().toward(b2), c1);
  known.buckets[0].primary_zone = "b";
  EXPECT_EQ(choice().toward(b2), b1);
}

TEST_F(PrimaryChoice, SpreadsOverTheOwnersInSyncOnceTheyAreSteadyAndWithinThePrimaryZone) {
  using shares = std::map<std::optional<node_id>, int>;
  known.owners = ring_table(20, known.owners.front());
  for (auto vnode : strong_vnodes(known, known.buckets[0]))
    known.roles.emplace(vnode, roles());
  primary_spread spread;
  auto shares_after = [&](std::chrono::seconds time) {
    spread.on_ring(known, true, now);
    shares found;
    for (const auto& [vnode, x] : known.roles)
      ++found[spread.assigned(vnode, x.primary, now + time)];
    return found;
  };
  EXPECT_EQ(shares_after(0s), (shares{{a1, 4}, {a2, 4}, {b1, 4}, {b2, 4}, {c1, 4}}));
  for (auto& [vnode, x] : known.roles)
    x.in_sync.erase(c1);
  EXPECT_EQ(shares_after(0s), (shares{{a1, 20}}));
  EXPECT_EQ(shares_after(10s), (shares{{a1, 5}, {a2, 5}, {b1, 5}, {b2, 5}}));
  known.buckets[0].primary_zone = "b";
  EXPECT_EQ(shares_after(0s), (shares{{b1, 10}, {b2, 10}}));
  known.settings = known.settings.with({{"cluster-clients", "one_master"}});
  EXPECT_EQ(shares_after(0s), (shares{{std::nullopt, 20}}));
}

} // namespace
} // namespace crema::protocol::strong::primary_choice_test
