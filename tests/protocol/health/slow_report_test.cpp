#include "protocol/health/slow_report.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::slow_report_test {
namespace {

using namespace std::chrono_literals;
constexpr node_id a{0}, b{1}, c{2};

/// The report of node a, after its peers have told these verdicts on it.
std::string summary_after(peer_pace of_b, peer_pace of_c) {
  ring known;
  for (auto id : {a, b, c})
    known.members.push_back({id, "n" + std::to_string(to_index(id) + 1), "host", "", 1});
  known.roles[{0, 0}].primary = a;
  slow_peers judge{a, {250ms, 338ms, 750ms, 2s}};
  judge.set_voters({a, b, c});
  for (auto [peer, told] : {std::pair{b, of_b}, {c, of_c}})
    judge.on_heartbeat(peer, {1h, 1ms, {.verdict = static_cast<uint8_t>(told)}}, 1h);
  return report_slow_peers(known, a, judge, judge.on_tick(1h), strong::lease_times::for_failover(1s), 1h)
      .summary(known);
}

TEST(SlowReport, ANodeNamesItselfIfItsProbationLeavesItNoMajority) {
  EXPECT_EQ(summary_after(peer_pace::probation, peer_pace::probation),
            "n1 is slow: on probation at n2, n3 until it has been well for a while");
  EXPECT_EQ(summary_after(peer_pace::probation, peer_pace::quick), "");
}

TEST(SlowReport, APausingPeerThatTheMajorityNeedsIsNamedInsteadOfItsLink) {
  ring known;
  for (auto id : {a, b, c})
    known.members.push_back({id, "n" + std::to_string(to_index(id) + 1), "host", "", 1});
  known.roles[{0, 0}].primary = a;
  slow_peers judge{a, {250ms, 338ms, 750ms, 2s}};
  judge.set_voters({a, b, c});
  slow_peers::monotonic now = 1h;
  for (int tick = 1; tick <= 200; ++tick) { // b is dead, and c runs once in 700 ms.
    judge.on_tick(now += 50ms);
    if (tick % 14 == 0)
      judge.on_heartbeat(c, {now, 1ms}, now);
  }
  auto report = report_slow_peers(known, a, judge, judge.on_tick(now), strong::lease_times::for_failover(1s), now);
  EXPECT_EQ(report.summary(known), "n3 is slow: its process stalls for 700 ms (lack of CPU, or pauses)");
  EXPECT_EQ(report.pausing, std::set{c});
}

} // namespace
} // namespace crema::protocol::slow_report_test
