#include "protocol/link/slow_peers.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::slow_peers_test {
namespace {

using namespace std::chrono_literals;
using duration = std::chrono::nanoseconds;
constexpr node_id a{0}, b{1}, c{2};
constexpr duration silent = duration::max();

struct SlowPeers : testing::Test {
  SlowPeers() { judge.set_voters({a, b, c}); }
  /// Lets heartbeats arrive with these round trips. @returns the verdict on c.
  peer_pace run(duration time, duration to_b, duration to_c) {
    for (auto until = now + time; now < until;) {
      now += 250ms;
      judge.on_heartbeat(b, {now, to_b}, now);
      if (to_c != silent)
        shows_life = judge.on_heartbeat(c, {now, to_c, note}, now);
      verdicts = judge.on_tick(now);
    }
    return verdicts[c].pace;
  }
  duration time_to_return() {
    auto began = now;
    while (run(250ms, 1ms, 1ms) != peer_pace::quick && now < began + 1h) {
    }
    return now - began;
  }

  slow_peers judge{a, {250ms, 338ms, 750ms, 2s}};
  duration now = 1h;
  pace_note note;
  bool shows_life = false;
  std::map<node_id, slow_peers::verdict> verdicts;
};

TEST_F(SlowPeers, ALinkThatWasNearTheLimitIsJudgedSooner) {
  EXPECT_EQ(run(60s, 1ms, 330ms), peer_pace::quick);
  EXPECT_EQ(run(1s, 1ms, 520ms), peer_pace::quick);
  EXPECT_EQ(run(500ms, 1ms, 520ms), peer_pace::slow);
}

TEST_F(SlowPeers, ALastingDelayMakesAPeerSlowAndALongerOneDown) {
  EXPECT_EQ(run(60s, 1ms, 100ms), peer_pace::quick);
  EXPECT_EQ(run(2s, 1ms, 520ms), peer_pace::quick);
  EXPECT_EQ(run(1s, 1ms, 520ms), peer_pace::slow);
  EXPECT_EQ(verdicts[c].cause, "a round trip takes 520 ms");
  EXPECT_TRUE(shows_life);
  EXPECT_EQ(run(60s, 1ms, 330ms), peer_pace::slow) << "a peer near the limit does not come and go";
  EXPECT_EQ(run(3s, 1ms, 900ms), peer_pace::down);
  EXPECT_FALSE(shows_life);
}

TEST_F(SlowPeers, AProbationKeepsTheCauseOfTheSlowness) {
  run(4s, 1ms, 520ms);
  ASSERT_EQ(run(4s, 1ms, 1ms), peer_pace::probation);
  judge.on_heartbeat(c, {.sent = now, .round_trip = 1ms, .leaves_verdict = true}, now);
  EXPECT_EQ(judge.on_tick(now)[c].cause, "a round trip takes 520 ms");
}

TEST_F(SlowPeers, ASlowPeerThatFallsSilentHasNoCauseAnyMore) {
  EXPECT_EQ(run(4s, 1ms, 520ms), peer_pace::slow);
  run(3s, 1ms, silent);
  EXPECT_EQ(verdicts[c].cause, "");
}

TEST_F(SlowPeers, ANodeThatPausesNamesItsOwnProcess) {
  auto sent = now;
  for (int pauses = 0; pauses < 10; ++pauses) {
    now += 750ms;
    while (sent < now) // The heartbeats have waited in the socket.
      for (sent += 250ms; auto peer : {b, c})
        judge.on_heartbeat(peer, {sent, 1ms + (now - sent)}, now);
    verdicts = judge.on_tick(now);
  }
  EXPECT_EQ(verdicts[c].cause, "this node's process stalls for 750 ms (lack of CPU, or pauses)");
  EXPECT_TRUE(verdicts[c].is_own_pause);
}

TEST_F(SlowPeers, PausesOfThisNodeBetweenItsTicksAreNoLagOfItsPeers) {
  for (int pauses = 0; pauses < 20; ++pauses) {
    for (int ticks = 0; ticks < 5; ++ticks)
      judge.on_awake(now += 50ms, 50ms);
    judge.on_heartbeat(b, {now, 1ms}, now);
    judge.on_heartbeat(c, {now, 255ms}, now);
    now += 250ms;
    judge.on_heartbeat(b, {now, 1ms}, now);
    judge.on_heartbeat(c, {now, 255ms}, now);
    verdicts = judge.on_tick(now);
  }
  EXPECT_EQ(verdicts[c].cause, "this node's process stalls for 250 ms (lack of CPU, or pauses)");
  EXPECT_TRUE(verdicts[c].is_own_pause);
}

TEST_F(SlowPeers, APeerBelowTheLimitIsReportedIfItIsFarBehindTheOthers) {
  EXPECT_EQ(run(4s, 1ms, 300ms), peer_pace::quick);
  EXPECT_EQ(verdicts[c].lag, 300ms);
  for (auto [to_b, to_c] : {std::pair{200ms, 300ms}, {1ms, 80ms}}) {
    run(8s, to_b, to_c);
    EXPECT_EQ(verdicts[c].lag, 0ms);
  }
}

TEST_F(SlowPeers, APeerLagsElsewhereOnlyWhileTheOwnLinksKeepUp) {
  note.sees_lag = true;
  run(4s, 1ms, 1ms);
  EXPECT_TRUE(verdicts[c].lags_elsewhere);
  EXPECT_FALSE(judge.sees_lag());
  run(4s, 300ms, 1ms);
  EXPECT_TRUE(judge.sees_lag());
  EXPECT_FALSE(verdicts[c].lags_elsewhere) << "b lags for both, so c is as good a primary as this node";
}

TEST_F(SlowPeers, APeerInAnotherZoneMayBeAsFarAsTheFailoverTimeAllows) {
  judge.set_limits({250ms, 600ms, 750ms, 2s, 312ms});
  run(8s, 1ms, 250ms);
  EXPECT_EQ(verdicts[c].lag, 250ms);
  judge.set_remote({c});
  run(10s, 1ms, 250ms);
  EXPECT_EQ(verdicts[c].lag, 0ms);
  run(8s, 1ms, 400ms);
  EXPECT_EQ(verdicts[c].lag, 400ms);
}

TEST_F(SlowPeers, ANodeWithoutAQuickMajorityBlamesNobody) {
  EXPECT_EQ(run(60s, 520ms, 5s), peer_pace::quick);
  EXPECT_TRUE(shows_life && verdicts[b].is_excused && verdicts[c].is_excused);
  EXPECT_EQ(verdicts[b].lasting_delay, 520ms);
}

TEST_F(SlowPeers, APeerThatDoesNotHearThisNodeIsSlow) {
  note.held = duration{3s}.count();
  EXPECT_EQ(run(4s, 1ms, 1ms), peer_pace::down);
}

TEST_F(SlowPeers, TheShorterLeaseOfTheTwoNodesSetsTheLimit) {
  note.limit_ms = 150;
  EXPECT_EQ(run(4s, 1ms, 200ms), peer_pace::slow);
}

TEST_F(SlowPeers, OnlyRepeatedSilencesLeadToProbation) {
  run(1s, 1ms, 1ms);
  for (auto expected : {peer_pace::quick, peer_pace::quick, peer_pace::probation}) {
    run(10s, 1ms, silent);
    EXPECT_EQ(run(3s, 1ms, 1ms), expected);
  }
}

TEST_F(SlowPeers, RepeatedLapsesLeadToProbationAlthoughAllHeartbeatsAreOnTime) {
  for (auto expected : {peer_pace::quick, peer_pace::quick, peer_pace::probation}) {
    run(2s, 1ms, 1ms);
    judge.on_lapse(c, 800ms, now);
    EXPECT_EQ(judge.on_tick(now)[c].pace, expected);
  }
}

TEST_F(SlowPeers, ASilenceThatHeartbeatsAndLeasesBothShowCountsOnce) {
  run(1s, 1ms, 1ms);
  for (auto expected : {peer_pace::quick, peer_pace::quick, peer_pace::probation}) {
    run(10s, 1ms, silent);
    run(250ms, 1ms, 1ms);
    judge.on_lapse(c, 10s, now);
    EXPECT_EQ(run(3s, 1ms, 1ms), expected);
  }
}

TEST_F(SlowPeers, RelapsesLengthenTheProbationUpToALimitAndAreForgotten) {
  for (auto expected : {8s, 16s, 32s, 64s, 64s}) {
    run(5s, 1ms, 520ms);
    EXPECT_EQ(time_to_return(), expected + 1750ms);
  }
  run(60s, 1ms, 1ms);
  run(5s, 1ms, 520ms);
  EXPECT_LT(time_to_return(), 11s);
}

TEST_F(SlowPeers, AVerdictOutlastsTheConnectionButNotTheProcess) {
  run(5s, 1ms, 520ms);
  for (auto [incarnation, expected] : {std::pair{0U, peer_pace::slow}, {1U, peer_pace::quick}}) {
    judge.on_unlinked(c);
    judge.on_linked(c, incarnation);
    EXPECT_EQ(run(250ms, 1ms, 1ms), expected);
  }
}

TEST_F(SlowPeers, ASlowPeerThatMissesADeadlineNowAndThenIsDown) {
  ASSERT_EQ(run(4s, 1ms, 500ms), peer_pace::slow);
  run(250ms, 1ms, 1100ms);
  EXPECT_EQ(run(10s, 1ms, 500ms), peer_pace::down);
  EXPECT_EQ(run(10s, 1ms, 500ms), peer_pace::slow);
}

TEST_F(SlowPeers, AConnectionThatIsLostBetweenTwoStallsCountsAsAThird) {
  run(1s, 1ms, 1ms);
  run(3s, 1ms, silent);
  run(250ms, 1ms, 3s);
  judge.on_unlinked(c);
  run(9s, 1ms, silent);
  EXPECT_EQ(run(250ms, 1ms, 1ms), peer_pace::quick);
  run(500ms, 1ms, silent);
  EXPECT_EQ(run(250ms, 1ms, 500ms), peer_pace::down);
}

TEST_F(SlowPeers, ANodeThatLosesPacketsOnAllLinksDoesNotBlameThePeerOfTheBusiestOne) {
  for (int i = 0; i < 4; ++i) {
    run(250ms, 200ms, 600ms);
    EXPECT_EQ(run(750ms, 1ms, 600ms), peer_pace::quick);
  }
  EXPECT_TRUE(verdicts[c].is_left_to_peer);
  note.verdict = static_cast<uint8_t>(peer_pace::slow);
  EXPECT_EQ(run(3s, 1ms, 600ms), peer_pace::quick);
  EXPECT_TRUE(verdicts[b].is_left_to_peer);
}

TEST_F(SlowPeers, APeerWhosePausesOutlastALeaseIsSlowAlthoughItMissesOnlyOneHeartbeat) {
  for (int i = 0; i < 8; ++i) {
    run(250ms, 1ms, silent);
    run(250ms, 1ms, 1ms);
  }
  EXPECT_EQ(verdicts[c].pace, peer_pace::slow);
}

TEST_F(SlowPeers, ANarrowNodeThatIsBlamedForOneOfTwoLateLinksGivesUpAllLinksUntilTheyRecover) {
  constexpr node_id d{3}, e{4};
  judge.set_voters({a, b, c, d, e});
  auto run_narrow = [&](duration time, duration to_b, duration to_c) {
    for (auto until = now + time; now < until;) {
      now += 250ms;
      judge.on_heartbeat(b, {now, to_b, note}, now);
      for (auto node : {c, d, e})
        judge.on_heartbeat(node, {now, node == c ? to_c : 1ms}, now);
      verdicts = judge.on_tick(now, true);
    }
  };
  note.verdict = static_cast<uint8_t>(peer_pace::slow);
  run_narrow(4s, 600ms, 1ms);
  EXPECT_FALSE(verdicts[d].is_left_to_peer);
  run_narrow(1s, 600ms, 600ms);
  EXPECT_TRUE(verdicts[c].is_excused) << "this node must not drop its last backup";
  run_narrow(2s, 600ms, 600ms);
  EXPECT_TRUE(verdicts[d].is_left_to_peer);
  run_narrow(9s, 1ms, 1ms);
  EXPECT_FALSE(verdicts[d].is_left_to_peer);
}

} // namespace
} // namespace crema::protocol::slow_peers_test
