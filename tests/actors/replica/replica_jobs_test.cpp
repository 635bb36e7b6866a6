#include "actors/replica/replica_jobs.hpp"

#include <gtest/gtest.h>

#include <string>

namespace crema::replica_jobs_test {
namespace {

constexpr auto off_lane_write = needs::off_lane | needs::writable_store;

/// Records the jobs that run and, in brackets, the requests of the scheduler.
struct ReplicaJobs : testing::Test, replica_jobs::host {
  bool is_on_lane() const override { return on_lane; }
  void leave_lane() override { is_leaving = true; }
  void request_off_lane_turn() override { events += "[off lane]"; }
  void request_background_turn() override { events += "[background]"; }
  void request_flush() override { events += "[flush]"; }
  bool batch_has_room() override { return !is_batch_full && !is_stalled && slices == 0; }
  bool make_room() override {
    ++batches;
    return !is_stalled && slices == 0;
  }
  bool is_between_slices() const override { return slices > 0; }
  void next_slice() override {
    events += "[slice]";
    --slices;
  }

  replica_jobs::job note(char name, const replica_jobs::job& then = [] {}) {
    return [this, name, then] {
      events += name;
      then();
    };
  }
  std::string taken() { return std::exchange(events, {}); }
  std::string off_lane_turn() {
    EXPECT_TRUE(is_leaving);
    on_lane = false;
    jobs.on_off_lane_turn();
    return taken();
  }
  std::string end_stall() {
    is_stalled = false;
    jobs.on_store_writable();
    return taken();
  }

  bool on_lane = false, is_leaving = false, is_stalled = false, is_batch_full = false;
  int slices = 0, batches = 0;
  std::string events;
  replica_jobs jobs{*this};
};

TEST_F(ReplicaJobs, AJobThatCanRunAtOnceIsNotCopiedToTheHeap) {
  struct {
    void operator()() { ++calls; }
    int calls = 0; // A copy, as in a std::function, would count for itself.
  } job;
  jobs.run<needs::off_lane>(job);
  jobs.run<off_lane_write>(job);
  on_lane = true;
  jobs.run<needs::writable_store>(job);
  jobs.run<needs::no_long_turn>(job);
  jobs.run_log_messages(false, job);
  EXPECT_EQ(job.calls, 5);
  EXPECT_EQ(taken(), "");
  EXPECT_FALSE(is_leaving || jobs.keeps_off_lane());
}

TEST_F(ReplicaJobs, LongJobsLeaveTheLaneAndShareOneTurn) {
  on_lane = true;
  jobs.run<needs::off_lane>(note('a'));
  jobs.run<off_lane_write>(note('b'));
  EXPECT_EQ(taken(), "[off lane]");
  EXPECT_TRUE(jobs.keeps_off_lane());
  EXPECT_EQ(off_lane_turn(), "ab[flush]");
  EXPECT_FALSE(jobs.keeps_off_lane());
}

TEST_F(ReplicaJobs, OnlyLogMessagesKeepTheirOrderWhileTheReplicaLeavesItsLane) {
  on_lane = true;
  jobs.run_log_messages(true, note('a'));
  on_lane = false;
  jobs.run_log_messages(false, note('b'));
  jobs.run<needs::off_lane>(note('c'));
  EXPECT_EQ(off_lane_turn(), "[off lane]cab[flush]");
}

TEST_F(ReplicaJobs, LogMessagesShareABatchUntilItIsFull) {
  jobs.run_log_messages(false, note('a'));
  EXPECT_EQ(batches, 0);
  is_batch_full = true;
  jobs.run_log_messages(false, note('b'));
  EXPECT_EQ(batches, 1);
  EXPECT_EQ(taken(), "ab");
}

TEST_F(ReplicaJobs, ReadsOvertakeAStalledWriteButWritesDoNot) {
  is_stalled = true;
  jobs.run<needs::writable_store>(note('a', [this] { jobs.run<needs::writable_store>(note('d')); }));
  is_stalled = false;
  jobs.run<needs::writable_store>(note('b'));
  jobs.run_log_messages(false, note('c'));
  jobs.run<needs::off_lane>(note('r'));
  EXPECT_EQ(taken(), "r");
  EXPECT_TRUE(jobs.keeps_off_lane());
  EXPECT_EQ(end_stall(), "abcd[flush]");
}

TEST_F(ReplicaJobs, WritesKeepTheirPlacesWhenTheStoreStallsAgain) {
  jobs.wait_for_store([attempts = 0]() mutable { return ++attempts == 2; });
  jobs.run<needs::writable_store>(note('a', [this] { is_stalled = true; }));
  jobs.run<needs::writable_store>(note('b'));
  EXPECT_EQ(end_stall(), "[flush]");
  EXPECT_EQ(end_stall(), "a[flush]");
  EXPECT_EQ(end_stall(), "b[flush]");
}

TEST_F(ReplicaJobs, EventsFollowTheLastSliceAndPrecedeWrites) {
  slices = 2;
  jobs.run<needs::writable_store>(note('v'));
  jobs.run<needs::writable_store>(note('w'));
  jobs.run<needs::no_long_turn>(note('a', [this] { slices = 1; }));
  jobs.run<needs::no_long_turn>(note('b'));
  EXPECT_EQ(off_lane_turn(), "[off lane][slice][flush][flush]");
  jobs.request_slice();
  EXPECT_EQ(off_lane_turn(), "[off lane][slice]a[flush][flush]") << "a has begun another long turn";
  jobs.request_slice();
  EXPECT_EQ(off_lane_turn(), "[off lane][slice]bvw[flush][flush]");
}

TEST_F(ReplicaJobs, ABackgroundTurnRunsOneJobOffTheLaneWithAWritableStore) {
  on_lane = is_stalled = true;
  jobs.run_in_background(note('a'));
  jobs.run_in_background(note('b'));
  EXPECT_EQ(taken(), "[background]");
  EXPECT_TRUE(jobs.keeps_off_lane());
  jobs.on_background_turn();
  EXPECT_EQ(off_lane_turn(), "[off lane][flush]");
  EXPECT_EQ(end_stall(), "a[flush][background][flush]");
  jobs.on_background_turn();
  EXPECT_EQ(taken(), "b[flush]");
}

TEST_F(ReplicaJobs, OneStepOfEachChoreWaits) {
  using chore = replica_jobs::chore;
  jobs.run_chore<chore::empty_expired>(note('a', [this] { jobs.run_chore<chore::empty_expired>(note('c')); }));
  jobs.run_chore<chore::empty_expired>(note('x'));
  jobs.run_chore<chore::resume_paused>(note('b'));
  for (int i = 0; i < 3; ++i)
    jobs.on_background_turn();
  EXPECT_EQ(taken(), "[background]a[background][flush]b[flush][background]c[flush]");
}

TEST_F(ReplicaJobs, AStopRunsTheBackgroundJobsButNotTheirSuccessors) {
  for (int i = 0; i < 1000; ++i)
    jobs.run_in_background(note('a', [this] { jobs.run_in_background(note('x')); }));
  jobs.on_stop();
  jobs.on_background_turn();
  EXPECT_EQ(taken(), "[background]" + std::string(1000, 'a'));
}

TEST_F(ReplicaJobs, ARingReleasesRequestsBeforeLogMessages) {
  jobs.hold_early_log_messages(1, note('b', [this] { EXPECT_FALSE(jobs.has_early_log_messages()); }));
  jobs.hold_early_requests(1, note('a', [this] { jobs.hold_early_requests(1, note('c')); }));
  EXPECT_TRUE(jobs.has_early_log_messages());
  jobs.on_ring_adopted();
  EXPECT_EQ(taken(), "ab");
  jobs.on_ring_adopted();
  EXPECT_EQ(taken(), "c");
}

TEST_F(ReplicaJobs, OverloadDropsTheOldestEarlyRequestsAndAllEarlyLogMessages) {
  for (auto name : {'a', 'b', 'c'})
    jobs.hold_early_requests(replica_jobs::early_request_bytes_max() / 2, note(name));
  for (auto name : {'w', 'x', 'y', 'z'})
    jobs.hold_early_log_messages(replica_jobs::early_log_bytes_max() / 2, note(name));
  jobs.on_ring_adopted();
  EXPECT_EQ(taken(), "bcz");
}

TEST_F(ReplicaJobs, PausedWritesRunOnceAndDelayNoOthers) {
  jobs.hold_paused_writes(note('b'));
  jobs.hold_paused_writes(note('c'));
  jobs.run<needs::writable_store>(note('a'));
  jobs.on_pause_ended();
  jobs.on_pause_ended();
  EXPECT_EQ(taken(), "abc");
}

} // namespace
} // namespace crema::replica_jobs_test
