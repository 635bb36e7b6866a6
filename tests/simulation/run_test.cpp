#include "apps/simulation/checkers/calm.hpp"
#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/many.hpp"
#include "tests/support/seed_count.hpp"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

namespace crema::simulation {
namespace {

run_options short_run(uint64_t seed) {
  run_options o;
  o.seed = seed;
  o.duration = std::chrono::minutes{1};
  o.faults.insert(all_faults().begin(), all_faults().end());
  return o;
}

std::string failure_of(const run_result& r) { return r.failure ? r.failure->checker + ": " + r.failure->what : ""; }

uint64_t hash_in_another_process(const run_options& o) {
  int ends[2];
  EXPECT_EQ(::pipe(ends), 0);
  auto child = ::fork();
  if (child == 0) {
    auto hash = run(o).trace_hash;
    ::_exit(::write(ends[1], &hash, sizeof(hash)) == sizeof(hash) ? 0 : 1);
  }
  uint64_t hash = 0;
  EXPECT_EQ(::read(ends[0], &hash, sizeof(hash)), static_cast<ssize_t>(sizeof(hash)));
  int status = 0;
  ::waitpid(child, &status, 0);
  ::close(ends[0]);
  ::close(ends[1]);
  return hash;
}

TEST(Simulation, TheSameSeedIsTheSameRunInOneProcessAndInAnother) {
  for (uint64_t seed = 3; seed < 3 + seed_count(2); ++seed) {
    auto first = run(short_run(seed));
    auto second = run(short_run(seed));
    EXPECT_EQ(first.trace_hash, second.trace_hash);
    EXPECT_EQ(first.messages, second.messages);
    EXPECT_EQ(first.operations, second.operations);
    EXPECT_EQ(first.trace_hash, hash_in_another_process(short_run(seed)));
  }
}

TEST(Simulation, AnotherSeedIsAnotherRun) { EXPECT_NE(run(short_run(3)).trace_hash, run(short_run(4)).trace_hash); }

TEST(Simulation, ACalmClusterAcknowledgesNearlyEverything) {
  auto o = short_run(1);
  o.faults.clear();
  auto r = run(o);
  EXPECT_EQ(failure_of(r), "");
  EXPECT_GT(r.operations, 100U);
  EXPECT_GT(r.acknowledged, r.operations / 4);
  EXPECT_EQ(r.faults, 0U);
}

TEST(Simulation, EveryKindOfFaultAloneDoesNoHarm) {
  for (auto kind : all_faults()) {
    uint64_t faults = 0;
    for (uint64_t seed : {11, 12, 13, 14}) {
      SCOPED_TRACE(std::string{to_string(kind)} + ", seed " + std::to_string(seed));
      auto o = short_run(seed);
      o.faults = {kind};
      auto r = run(o);
      EXPECT_EQ(failure_of(r), "");
      faults += r.faults;
    }
    EXPECT_GT(faults, 0U) << to_string(kind);
  }
}

/// Nothing is ever lost there: no clock may have a gap in the end, and no log may go on growing.
TEST(Simulation, ACalmHourLeavesNothingBehind) {
  auto o = short_run(2);
  o.duration = std::chrono::minutes{60};
  o.clients = 1;
  o.faults.clear();
  auto r = run(o);
  EXPECT_EQ(failure_of(r), "");
  EXPECT_GT(r.simulated, std::chrono::hours{1});
}

// Seed 3532457399 of 2026-11-27: half a second before owners were compared two of them had taken a write for lost, and
// the third had not heard of it yet.
TEST(Simulation, OwnersThatTakeAWriteForLostHaveTimeToTellTheOthers) {
  using std::chrono::seconds;
  calm how{seconds{0}, 3};
  how.look(seconds{9}, 3, true);
  EXPECT_TRUE(how.lasts(seconds{10}, seconds{10}));
  how.look(seconds{10}, 4, true);
  EXPECT_FALSE(how.lasts(seconds{10}, seconds{19}));
  how.look(seconds{19}, 4, true);
  EXPECT_TRUE(how.lasts(seconds{10}, seconds{20}));
  how.look(seconds{20}, 4, false);
  EXPECT_FALSE(how.lasts(seconds{10}, seconds{21}));
}

TEST(Simulation, SmallClustersRunAsWell) {
  for (size_t nodes : {1, 2, 3}) {
    auto o = short_run(5);
    o.nodes = nodes;
    EXPECT_EQ(failure_of(run(o)), "") << nodes << " nodes";
  }
}

TEST(Simulation, TheCommandRepeatsTheRun) {
  auto o = short_run(8);
  EXPECT_EQ(command_of(o), "crema sim --seed 8 --nodes 5 --minutes 1 --clients 8 --faults all");
  o.faults = {fault_kind::crash, fault_kind::pause};
  o.buckets = {"loose"};
  o.operations_max = 50;
  o.fault_events_max = 3;
  EXPECT_EQ(command_of(o), "crema sim --seed 8 --nodes 5 --minutes 1 --clients 8 --faults crash,pause --buckets loose "
                           "--operations 50 --fault-events 3");
  o.overlaps = true;
  EXPECT_EQ(command_of(o), "crema sim --seed 8 --overlaps --fault-events 3");
}

TEST(Simulation, LimitsEndLoadAndFaults) {
  auto o = short_run(8);
  o.duration = std::chrono::minutes{3};
  o.operations_max = 50;
  o.fault_events_max = 2;
  auto r = run(o);
  EXPECT_LE(r.faults, 2U);
  constexpr auto once_more = 200U; // In ten buckets.
  auto while_nodes_join = 15U * once_more;
  EXPECT_LT(r.operations, 50U + 8 * 5 + 2 * 25 + 2 * once_more + while_nodes_join)
      << "besides those under way, only the last reads and writes";
}

TEST(Simulation, ManySeedsRunInWorkers) {
  many_options o;
  o.run = short_run(0);
  o.first = 1;
  o.last = seed_count(5);
  o.jobs = 2;
  o.quiet = true;
  auto r = run_many(o);
  EXPECT_EQ(r.seeds, o.last);
  EXPECT_EQ(r.failed, 0U);
}

} // namespace
} // namespace crema::simulation
