#include "protocol/modes/strong/leases.hpp"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace crema::protocol::strong::leases_test {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;
using response = node_leases::response;

constexpr node_id a{0}, b{1}, c{2};
const std::vector<node_id> only_b{b};

constexpr lease_instant at(milliseconds since_start) { return lease_instant{since_start}; }

TEST(StrongLeases, CountFromWhenTheLeaseRequestWasSent) {
  node_leases x{a, {}, 1, at(0ms)};
  EXPECT_TRUE(x.lease_request_is_due(at(0ms)));
  EXPECT_FALSE(x.lease_request_is_due(at(299ms)));
  EXPECT_FALSE(x.may_count_on(b, at(0ms)));
  x.on_answer(b, at(0ms), at(900ms));
  EXPECT_TRUE(x.may_count_on(b, at(1199ms)));
  EXPECT_FALSE(x.may_count_on(b, at(1200ms)));
  EXPECT_FALSE(x.has_lapsed(b, at(0ms), at(1500ms)));
  EXPECT_TRUE(x.has_lapsed(b, at(0ms), at(1501ms)));
  EXPECT_TRUE(x.may_count_on(a, at(5000ms))) << "a node can count on itself";
}

TEST(StrongLeases, AnAnswerReportsTheLapseThatItEnds) {
  node_leases x{a, {}, 1, at(0ms)};
  EXPECT_EQ(x.on_answer(b, at(5000ms), at(5001ms)), 0ms);
  EXPECT_EQ(x.on_answer(b, at(5300ms), at(6400ms)), 0ms);
  EXPECT_EQ(x.on_answer(b, at(5600ms), at(7000ms)), 1700ms);
  EXPECT_EQ(x.on_answer(b, at(60'000ms), at(60'001ms)), 0ms) << "no lease was asked for meanwhile";
}

// Else a node that has lost its disk since becomes the primary (`crema sim --seed 44`).
TEST(StrongLeases, AWordIsVoidWhenItIsNotRepeated) {
  node_leases x{a, {}, 1, at(0ms)};
  x.on_fencing_vote(c, b, 1, at(100ms));
  x.on_fencing_vote(c, b, 1, at(200ms));
  EXPECT_EQ(x.agree_against(b, at(1399ms)), std::set<node_id>{c});
  EXPECT_TRUE(x.agree_against(b, at(1400ms)).empty());
}

TEST(StrongLeases, WhoGaveItsWordIsSilentUntilTheNextEpoch) {
  node_leases x{a, {}, 1, at(0ms)};
  EXPECT_TRUE(x.cast_fencing_votes({a, b, c}, at(1700ms)).empty());
  EXPECT_EQ(x.on_lease_request(c, 1, at(1700ms)), response::answer);
  EXPECT_EQ(x.cast_fencing_votes({a, b, c}, at(1701ms)), only_b);
  EXPECT_EQ(x.on_lease_request(b, 1, at(1702ms)), response::silence);
  x.on_fencing_vote(c, b, 1, at(1702ms));
  EXPECT_EQ(x.agree_against(b, at(1703ms)), (std::set<node_id>{a, c}));
  x.on_epoch(2);
  EXPECT_TRUE(x.agree_against(b, at(1703ms)).empty());
  EXPECT_EQ(x.on_lease_request(b, 1, at(1703ms)), response::newer_ring);
  EXPECT_EQ(x.on_lease_request(b, 2, at(1704ms)), response::answer);
}

TEST(StrongLeases, WhoSpeaksAgainIsAnsweredInTheNextEpoch) {
  node_leases x{a, {}, 1, at(0ms)};
  EXPECT_EQ(x.cast_fencing_votes({a, b}, at(1701ms)), only_b);
  EXPECT_EQ(x.on_lease_request(b, 1, at(9000ms)), response::silence);
  x.on_epoch(2);
  EXPECT_TRUE(x.cast_fencing_votes({a, b}, at(9100ms)).empty()) << "it has not been silent";
  EXPECT_EQ(x.on_lease_request(b, 2, at(9300ms)), response::answer);
}

TEST(StrongLeases, EndForAPrimaryThatWasDeposed) {
  node_leases x{a, lease_times::for_failover(400ms), 1, at(0ms)};
  EXPECT_FALSE(x.is_free_of(b, 2, at(1700ms))) << "before a restart it may have granted the longest lease";
  EXPECT_EQ(x.on_lease_request(b, 1, at(1800ms)), response::answer);
  x.on_epoch(2);
  EXPECT_EQ(x.on_lease_request(b, 2, at(3400ms)), response::answer);
  EXPECT_FALSE(x.is_free_of(b, 2, at(3500ms)));
  EXPECT_TRUE(x.is_free_of(b, 2, at(3501ms))) << "who knows the epoch knows that it is no primary";
}

TEST(StrongLeases, AClosedConnectionShortensTheWaitToTheEndOfTheLease) {
  node_leases x{a, lease_times::for_failover(900ms), 1, at(0ms)};
  for (auto node : {b, c})
    EXPECT_EQ(x.on_lease_request(node, 1, at(5000ms), 450ms), response::answer);
  x.on_link(b, false);
  EXPECT_TRUE(x.cast_fencing_votes({b, c}, at(5638ms)).empty());
  EXPECT_EQ(x.cast_fencing_votes({b, c}, at(5900ms)), only_b);
  EXPECT_EQ(x.cast_fencing_votes({b, c}, at(5901ms)).size(), 2U);
}

TEST(StrongLeases, HaveEndedBeforeAVoteWhateverTheSettingsAndClocks) {
  std::mt19937_64 random{1};
  for (int round = 0; round < 500; ++round) {
    auto some_times = [&] { return lease_times::for_failover(milliseconds{400 + random() % 3601}); };
    node_leases holder{a, some_times(), 1, at(0ms)}, grantor{b, some_times(), 1, at(0ms)};
    auto slow = [](milliseconds real) { return at(real * 85 / 100); };
    auto fast = [](milliseconds real) { return at(real * 115 / 100); };
    auto sent = milliseconds{random() % 5000};
    ASSERT_EQ(grantor.on_lease_request(a, 1, fast(sent), holder.lease()), response::answer);
    holder.on_answer(b, slow(sent), slow(sent));
    if (random() % 2 == 0)
      grantor = node_leases{b, some_times(), 1, fast(sent)};
    grantor.on_link(a, random() % 2 == 0);
    auto now = sent;
    while (grantor.cast_fencing_votes({a}, fast(now)).empty() && !grantor.is_free_of(a, 2, fast(now)))
      now += 1ms;
    ASSERT_FALSE(holder.may_count_on(b, slow(now))) << round;
  }
}

TEST(StrongLeases, ANodeThatIsAdoptingARingIsNotDeposedUnlessItIsStuck) {
  node_leases x{a, lease_times::for_failover(900ms), 2, at(0ms)};
  for (auto now = at(100ms); now <= at(lease_times::adoption_max); now += 100ms) {
    EXPECT_EQ(x.on_lease_request(b, 1, now, 450ms), response::newer_ring);
    ASSERT_TRUE(x.cast_fencing_votes({b}, now).empty()) << now.time_since_epoch().count();
  }
  auto later = at(lease_times::adoption_max) + 901ms;
  EXPECT_EQ(x.on_lease_request(b, 1, later, 450ms), response::newer_ring);
  EXPECT_EQ(x.cast_fencing_votes({b}, later), only_b);
}

TEST(StrongLeases, ANodeThatWasAdoptingARingDropsOnlySilentBackups) {
  node_leases x{a, lease_times::for_failover(900ms), 2, at(0ms)};
  x.on_adopting(at(5000ms));
  x.on_lease_request(b, 2, at(5000ms), 450ms);
  EXPECT_FALSE(x.has_lapsed(b, at(0ms), at(5100ms)));
  EXPECT_TRUE(x.has_lapsed(c, at(0ms), at(5100ms)));
  x.on_lease_request(b, 2, at(5800ms), 450ms);
  EXPECT_TRUE(x.has_lapsed(b, at(0ms), at(5900ms))) << "it speaks, and has had time to answer";
}

/// A node with a lease of 450 ms that hears b and c at every tick, until they fall silent.
struct adopting_node {
  void run(std::chrono::milliseconds time, bool adopting) {
    for (auto end = now + time; now < end;) {
      leases.on_tick(now += 50ms);
      if (adopting)
        leases.on_adopting(now);
      for (auto peer : {b, c}) {
        leases.on_lease_request(peer, 1, now, 450ms);
        leases.on_answer(peer, now, now);
      }
    }
  }
  void adopt(std::chrono::milliseconds time) {
    run(time, true);
    run(2000ms, false);
  }
  /// The silence in ms until `happens` is true. It ticks a copy of the leases, so the node is unchanged.
  int64_t ms_until(bool (*happens)(node_leases&, lease_instant)) const {
    auto copy = leases;
    auto later = now;
    do
      copy.on_tick(later += 50ms);
    while (!happens(copy, later) && later < now + 60s);
    return (later - now) / 1ms;
  }
  int64_t ms_until_vote() const {
    return ms_until([](auto& x, auto then) {
      x.on_lease_request(c, 1, then, 450ms); // Only b is silent.
      return !x.cast_fencing_votes({b}, then).empty();
    });
  }
  int64_t ms_until_drop() const {
    return ms_until([](auto& x, auto then) { return x.has_lapsed(b, at(0ms), then); });
  }

  node_leases leases{a, lease_times::for_failover(900ms), 1, at(0ms)};
  lease_instant now{};
};

TEST(StrongLeases, EachSlowAdoptionGivesConnectedPeersMoreTime) {
  adopting_node x;
  x.adopt(450ms);
  EXPECT_EQ(x.ms_until_vote(), 950);
  EXPECT_EQ(x.ms_until_drop(), 800);
  x.adopt(950ms);
  EXPECT_EQ(x.ms_until_vote(), 2950);
  EXPECT_EQ(x.ms_until_drop(), 2800);
  x.adopt(950ms);
  EXPECT_EQ(x.ms_until_vote(), 4950);
  x.adopt(20s);
  EXPECT_EQ(x.ms_until_vote(), 10'950);
  x.run(30s, false);
  EXPECT_EQ(x.ms_until_vote(), 950);
}

TEST(StrongLeases, ASlowAdoptionDoesNotDelayTheFailoverAfterAClosedConnection) {
  adopting_node x;
  x.adopt(5s);
  x.leases.on_link(b, false);
  EXPECT_EQ(x.ms_until_vote(), 650);
  EXPECT_EQ(x.ms_until_drop(), 800);
}

TEST(StrongLeases, APauseOfTheProcessIsNoSlowAdoption) {
  adopting_node x;
  x.run(100ms, true);
  x.now += 5s;
  x.adopt(100ms);
  EXPECT_EQ(x.ms_until_vote(), 950);
}

struct interval {
  milliseconds after{}, before{};
  bool contains(milliseconds x) const { return after < x && x < before; }
};

/// The time of a's vote against b, which falls silent at 10 s.
milliseconds vote_time(interval c_is_silent, interval a_is_paused = {}, bool is_b_linked = true) {
  node_leases x{a, lease_times::for_failover(900ms), 1, at(0ms)};
  x.on_link(b, is_b_linked);
  auto now = 0ms;
  for (; now < 60s; now += 100ms) {
    if (a_is_paused.contains(now))
      continue;
    x.on_tick(at(now));
    if (!x.cast_fencing_votes(only_b, at(now)).empty())
      break;
    if (now <= 10s)
      x.on_lease_request(b, 1, at(now), 450ms);
    if (!c_is_silent.contains(now))
      x.on_lease_request(c, 1, at(now), 450ms);
  }
  return now;
}

TEST(StrongLeases, ANodeThatHasHeardNobodyDelaysItsVoteForABoundedTime) {
  EXPECT_EQ(vote_time({}), 11'000ms);
  EXPECT_EQ(vote_time({10s, 10'800ms}), 13'900ms);
  EXPECT_EQ(vote_time({10s, 60s}), 14'000ms);
  EXPECT_EQ(vote_time({10s, 60s}, {}, false), 10'700ms);
}

TEST(StrongLeases, AnEarlierPauseOfAnotherNodeOrOfItselfDelaysNoVote) {
  EXPECT_EQ(vote_time({8s, 9500ms}), 11'000ms);
  EXPECT_EQ(vote_time({}, {8s, 9500ms}), 11'000ms);
}

TEST(StrongLeases, ANodeThatHasStoodStillBlamesNobody) {
  node_leases x{a, lease_times::for_failover(900ms), 1, at(0ms)};
  x.on_tick(at(100ms));
  EXPECT_FALSE(x.has_lapsed(b, at(0ms), at(5000ms)));
  for (auto now = at(5000ms); now <= at(5900ms); now += 100ms) {
    x.on_tick(now);
    EXPECT_TRUE(x.cast_fencing_votes({b}, now).empty());
  }
  EXPECT_TRUE(x.has_lapsed(b, at(0ms), at(5901ms)));
  EXPECT_EQ(x.cast_fencing_votes({b}, at(5901ms)), only_b);
}

} // namespace
} // namespace crema::protocol::strong::leases_test
