#include "protocol/ring/ring_encoding.hpp"
#include "protocol/topology/lease_partners.hpp"
#include "protocol/topology/proposer_choice.hpp"
#include "protocol/topology/ring_gossip.hpp"
#include "protocol/topology/role_requests.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::role_requests_test {
namespace {

using namespace std::chrono_literals;
constexpr node_id a{0}, b{1}, c{2}, d{3}, e{4};

/// Node a leads six partitions, and b and c one each. Node e holds nothing.
ring five() {
  ring x;
  x.epoch = 2;
  for (uint32_t i = 0; i < 5; ++i)
    x.members.push_back({node_id{i}, "n" + std::to_string(i), "h", "", 1, 0, 0, 100 + i});
  x.next_id = 5;
  x.owners.assign(8, {a, b, c});
  x.owners[6] = {b, c, d};
  x.owners[7] = {c, b, d};
  x.since.assign(8, 2);
  x.buckets.resize(1);
  x.buckets[0].mode = bucket_mode::strong;
  return deal_roles(x).value_or(x);
}

struct RoleRequests : testing::Test {
  roles_by_vnode dropping(node_id node, partition_id partition) const {
    auto roles = known.roles.at({0, partition});
    roles.in_sync.erase(node);
    return {{{0, partition}, roles}};
  }
  ring known = five();
  role_requests requests{std::make_shared<const ring>(known), 300ms};
};

TEST_F(RoleRequests, WaitForAllPartitionsOfADroppedBackup) {
  requests.add(3, dropping(d, 6), 0ms);
  EXPECT_TRUE(requests.take(10ms).empty());
  requests.add(3, dropping(d, 7), 20ms);
  EXPECT_EQ(requests.take(20ms).size(), 2U);
  EXPECT_TRUE(requests.take(1s).empty());
}

TEST_F(RoleRequests, DoNotWaitLongerBecauseTheyAreRepeated) {
  requests.add(3, dropping(d, 6), 0ms);
  requests.add(3, dropping(d, 6), 290ms);
  EXPECT_EQ(requests.take(300ms), dropping(d, 6));
}

TEST_F(RoleRequests, SpreadTakeoversOverTheVotersAndOverruleThePrimary) {
  requests.add(3, roles_without(known, a, {b}), 0ms);
  EXPECT_TRUE(requests.take(10ms).empty());
  requests.add(3, roles_without(known, a, {c}), 20ms);
  requests.add(3, dropping(b, 0), 20ms);
  std::map<node_id, int> gained;
  for (const auto& [vnode, roles] : requests.take(1s))
    ++gained[roles.primary];
  EXPECT_EQ(gained, (std::map<node_id, int>{{b, 3}, {c, 3}}));
}

TEST_F(RoleRequests, AreVoidInAnotherEpochAndWhenTheyAreNotRepeated) {
  requests.add(2, dropping(d, 6), 0s);
  requests.add(4, dropping(d, 7), 0s);
  EXPECT_TRUE(requests.take(1s).empty());
  requests.add(3, dropping(d, 6), 1s);
  requests.add(3, roles_without(known, a, {b}), 1s);
  EXPECT_TRUE(requests.take(1s + role_requests::kept).empty());
  requests.add(3, roles_without(known, a, {b}), 5s);
  ++known.epoch;
  requests.on_ring(std::make_shared<const ring>(known), 5s);
  EXPECT_TRUE(requests.take(6s).empty());
}

TEST_F(RoleRequests, WaitForOneThatMissedTheLastEpoch) {
  requests.add(2, {*known.roles.rbegin()}, 0ms);
  requests.add(3, {*known.roles.begin()}, 0ms);
  EXPECT_TRUE(requests.take(100ms).empty());
  requests.add(3, {*known.roles.rbegin()}, 100ms);
  EXPECT_EQ(requests.take(100ms).size(), 2U);
}

TEST_F(RoleRequests, SurviveTheWire) {
  auto bytes = encode_roles(known.roles);
  EXPECT_EQ(decode_roles(bytes, known), known.roles);
  EXPECT_FALSE(decode_roles(bytes + "x", known));
  EXPECT_FALSE(decode_roles(bytes, ring{}));
}

struct ProposerChoice : testing::Test {
  void hear_all(std::chrono::milliseconds now) {
    for (auto node : {a, b, d, e})
      x.on_heartbeat(node, {true, 4, now});
  }
  std::optional<node_id> chosen(std::chrono::milliseconds now, const std::set<node_id>& suspects = {}) {
    auto to = x.for_own(known, suspects, now);
    return to ? std::optional{to->node} : std::nullopt;
  }
  ring known = five();
  proposer_choice x{c, {600ms, 1s}};
};

TEST_F(ProposerChoice, IsTheLowestAbleVoter) {
  hear_all(1s);
  EXPECT_EQ(chosen(1s), a);
  EXPECT_EQ(x.for_peer(known, {}, 1s), a);
  EXPECT_EQ(chosen(1s, {a}), b);
  for (auto unable : {proposer_choice::peer_report{false, 4, 1s}, {true, 1, 1s}, {true, 4, 0s}}) {
    x.on_heartbeat(a, unable);
    EXPECT_EQ(chosen(1s), b);
  }
  x.on_unlinked(b);
  EXPECT_EQ(chosen(1s), c);
  x.on_unlinked(d);
  EXPECT_EQ(chosen(1s), std::nullopt) << "this node hears no majority";
}

TEST_F(ProposerChoice, GivesEverybodyATurnUntilAnEpochFollows) {
  std::vector<std::optional<node_id>> turns;
  for (auto now = 0ms; now < 19s; now += 100ms) {
    hear_all(now);
    if (auto node = chosen(now); turns.empty() || turns.back() != node)
      turns.push_back(node);
    EXPECT_LE(x.for_peer(known, {}, now), c) << "requests must not go in circles";
  }
  EXPECT_EQ(turns, (std::vector<std::optional<node_id>>{a, b, c, d, e, c, a}));
  for (auto now = 19'000ms; now < 25s; now += 100ms) {
    hear_all(now);
    x.on_epoch();
    EXPECT_EQ(chosen(now), a);
  }
}

TEST_F(ProposerChoice, YieldsToASlowAttemptForABoundedTime) {
  for (auto now = 0ms; now < 4s; now += 100ms) {
    hear_all(now);
    x.on_attempt(a, now >= 1500ms, now);
    EXPECT_EQ(x.yields(now), now < 3500ms);
    EXPECT_EQ(chosen(now), now < 3500ms ? a : b);
  }
  x.on_attempt(b, false, 4s);
  x.on_unlinked(b);
  EXPECT_FALSE(x.yields(4s));
}

TEST(LeasePartners, ShareAPartitionAsOwnersNextOwnersOrInSync) {
  auto known = five();
  EXPECT_EQ(lease_partners_of(known, a).all, (std::set{b, c}));
  EXPECT_EQ(lease_partners_of(known, b).primaries, (std::vector{a, c}));
  EXPECT_TRUE(lease_partners_of(known, e).all.empty());
  known.next = known.owners;
  known.next[0] = {a, b, e};
  known.roles.at({0, 0}).in_sync.insert(d);
  EXPECT_EQ(lease_partners_of(known, e).all, (std::set{a, b, c, d}));
  EXPECT_EQ(lease_partners_of(known, d).all, (std::set{a, b, c, e}));
}

TEST(RingGossip, AsksFewPeersAndTellsOnlyThoseThatStayBehind) {
  ring_gossip x;
  x.on_epoch(10s);
  EXPECT_FALSE(x.reacts_to(4, 5, 11s));
  EXPECT_TRUE(x.reacts_to(4, 5, 12s));
  for (unsigned peer = 0; peer < 100; ++peer)
    EXPECT_EQ(x.reacts_to(6, 5, 12s), peer < ring_gossip::asked_max());
  x.on_tick();
  EXPECT_TRUE(x.reacts_to(6, 5, 12s));
}

} // namespace
} // namespace crema::protocol::role_requests_test
