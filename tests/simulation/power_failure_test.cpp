// Machines of a strong bucket with "durability": "interval" lose power, and with it writes that were acknowledged.
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::power_failure_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

world::options without_fsync() {
  auto o = strong_world::with_one_partition();
  o.cluster.buckets.front().durability = durability::interval;
  o.cluster.durability_interval = seconds{20};
  return o;
}

class StrongPowerFailure : public testing::Test {
protected:
  void SetUp() override {
    ASSERT_EQ(w.reply_to(primary, {"SET", "lock", "before"}), "OK");
    w.run(seconds{45});
    auto taken = w.ask(primary, {"SET", "lock", "mine"});
    w.run(milliseconds{50});
    ASSERT_EQ(*taken, "OK");
    for (auto node : owners)
      ASSERT_GT(w.unsynced_batches(node), 0U);
  }
  void start(const std::vector<size_t>& nodes) {
    for (auto node : nodes)
      w.start(node);
    w.run(seconds{15});
  }

  strong_world w{without_fsync()};
  const std::vector<size_t> owners = w.owners(0, "lock");
  const size_t primary = owners[0], first = owners[1], second = owners[2];
};

TEST_F(StrongPowerFailure, AnOwnerThatNeverStoppedKeepsItsWrites) {
  w.crash_machine(primary, 0);
  w.crash_machine(first, 0);
  start({primary, first});
  EXPECT_EQ(w.reply_to(first, {"GET", "lock"}), "mine");
  EXPECT_EQ(w.reply_to(first, {"SET", "lock", "next"}), "OK");
}

TEST_F(StrongPowerFailure, OwnersWhoseVolumesWereMountedAgainRollNobodyBack) {
  w.remount(primary, 0);
  w.remount(first, 0);
  start({primary, first});
  EXPECT_EQ(w.reply_to(first, {"GET", "lock"}), "mine");
}

TEST_F(StrongPowerFailure, ACopyIsStillDoubtedAfterAnotherRestart) {
  w.crash_machine(primary, 0);
  w.crash_machine(first, 0);
  w.crash_process(second);
  start({primary});
  w.stop(primary);
  w.run(seconds{5});
  start({primary, first, second});
  EXPECT_EQ(w.reply_to(first, {"GET", "lock"}), "mine");
}

TEST_F(StrongPowerFailure, TheLongestLogWinsIfAllMachinesLosePower) {
  w.crash_machine(primary, 0);
  w.crash_machine(first, w.unsynced_batches(first));
  w.crash_machine(second, 0);
  start({primary, second});
  EXPECT_NE(w.reply_to(primary, {"GET", "lock"}), "before") << "the owner that is down may have more";
  start({first});
  EXPECT_EQ(w.reply_to(primary, {"GET", "lock"}), "mine");
  EXPECT_EQ(w.reply_to(primary, {"SET", "lock", "next"}), "OK");
}

} // namespace
} // namespace crema::simulation::power_failure_test
