#include "protocol/health/fault_watch.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::fault_watch_test {
namespace {

using std::chrono::seconds;

class FaultWatch : public testing::Test {
protected:
  FaultWatch() {
    signs.others_serve = true;
    run(seconds{1});
  }
  void run(seconds time) {
    for (auto end = now + time; now < end;) {
      fault = watch.on_tick(signs, now += fault_watch::interval);
      was_unfit = was_unfit || !fault.why.empty();
      stepped_aside = stepped_aside || fault.steps_aside;
    }
  }
  void sync_takes(seconds time) {
    signs.sync_began = now;
    run(time);
    signs.sync_began.reset();
  }

  fault_watch watch;
  vital_signs signs;
  lease_instant now{seconds{1000}};
  own_fault fault;
  bool was_unfit = false, stepped_aside = false;
};

} // namespace

TEST_F(FaultWatch, SyncsOfThreeSecondsAreNoFault) {
  for (int i = 0; i < 20; ++i)
    sync_takes(seconds{3});
  EXPECT_FALSE(was_unfit);
}

TEST_F(FaultWatch, AHungDiskMakesTheNodeStepAsideUntilItAnswers) {
  signs.sync_began = now;
  run(seconds{5});
  EXPECT_EQ(fault, (own_fault{"the disk does not complete a sync", false, false}));
  run(seconds{1});
  EXPECT_TRUE(fault.steps_aside && !fault.needs_restart);
  run(seconds{30});
  EXPECT_TRUE(fault.needs_restart);
  signs.sync_began.reset();
  run(seconds{1});
  EXPECT_TRUE(fault.steps_aside && !fault.needs_restart);
  run(seconds{2});
  EXPECT_EQ(fault, own_fault{});
}

TEST_F(FaultWatch, AHungReadIsAFaultAlthoughSyncsComplete) {
  signs.longest_read = seconds{7};
  run(seconds{20});
  EXPECT_FALSE(was_unfit);
  signs.longest_read = seconds{8};
  run(seconds{3});
  EXPECT_EQ(fault, (own_fault{"the disk does not complete a read", true, false}));
  signs.longest_read = {};
  run(seconds{4});
  EXPECT_EQ(fault, own_fault{});
}

TEST_F(FaultWatch, WritesThatWaitForSpaceForFourSecondsAreAFault) {
  signs.waits_for_space = true;
  run(seconds{3});
  EXPECT_FALSE(was_unfit);
  run(seconds{1});
  EXPECT_EQ(fault.why, "the disk has no space left even for deletes");
  signs.waits_for_space = false;
  run(seconds{4});
  EXPECT_EQ(fault, own_fault{});
}

TEST_F(FaultWatch, ANodeThatABlockedLaneCutsOffFromItsPeersStepsAside) {
  signs.sync_began = now;
  signs.others_serve = false;
  run(seconds{2});
  signs.lane_asked = now;
  run(seconds{5});
  EXPECT_TRUE(fault.steps_aside);
  signs.hears_peers = true;
  run(seconds{1});
  EXPECT_FALSE(fault.steps_aside) << "peers that are heard and cannot serve are no replacement";
}

TEST_F(FaultWatch, OneSyncOfFiveSecondsSendsNoClientAway) {
  sync_takes(seconds{5});
  run(seconds{10});
  EXPECT_TRUE(was_unfit && !stepped_aside);
}

TEST_F(FaultWatch, ADiskThatAnswersNowAndThenStaysUnfit) {
  sync_takes(seconds{8});
  for (int i = 0; i < 40; ++i) {
    if (i % 8 == 0)
      signs.sync_began = now;
    run(seconds{1});
    ASSERT_TRUE(fault.steps_aside) << i;
  }
}

TEST_F(FaultWatch, NobodyStepsAsideIfAllDisksHangAndRecoverWithinASecond) {
  signs.sync_began = now;
  run(seconds{5});
  signs.others_serve = false;
  run(seconds{60});
  signs.sync_began.reset();
  signs.others_serve = true;
  run(seconds{10});
  EXPECT_TRUE(was_unfit && !stepped_aside);
}

TEST_F(FaultWatch, ANodeTakesItsClientsBackWhenTheOthersFailToo) {
  signs.disk_error = "Input/output error";
  run(seconds{3});
  EXPECT_EQ(fault, (own_fault{"the disk fails: Input/output error", true, false}));
  signs.others_serve = false;
  run(seconds{1});
  EXPECT_FALSE(fault.steps_aside || fault.why.empty());
}

TEST_F(FaultWatch, APauseOfTheProcessDoesNotCount) {
  signs.sync_began = signs.lane_asked = now;
  signs.newest_epoch = 5;
  now += seconds{100};
  run(seconds{3});
  EXPECT_FALSE(was_unfit);
  run(seconds{2});
  EXPECT_TRUE(was_unfit);
}

TEST_F(FaultWatch, AStuckLaneNeedsARestart) {
  signs.lane = "lane 1";
  signs.lane_asked = now;
  run(seconds{9});
  EXPECT_FALSE(was_unfit);
  run(seconds{1});
  EXPECT_EQ(fault, (own_fault{"lane 1 has not answered for 10 s", false, true}));
}

TEST_F(FaultWatch, ANodeThatIsBehindIsFitWhileItAdoptsRings) {
  signs.newest_epoch = 10;
  for (signs.epoch = 1; signs.epoch < 5; ++signs.epoch)
    run(seconds{15});
  EXPECT_FALSE(was_unfit);
  run(seconds{21});
  EXPECT_EQ(fault.why, "the node cannot adopt the ring that follows epoch 5");
}

} // namespace crema::protocol::fault_watch_test
