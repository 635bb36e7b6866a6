// The only owner in sync is gone for good: the partition goes on with the longest log that is left.
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation {
namespace {

using std::chrono::seconds;

world::options five_nodes() {
  auto o = strong_world::with_one_partition();
  o.cluster.buckets.front().min_in_sync = 1;
  for (const auto* name : {"n4", "n5"}) {
    auto& node = o.cluster.nodes.emplace_back();
    node.name = node.host = name;
  }
  return o;
}

/// The parameter is the place of `other` among the owners. The first one that is left asks the rest.
class StrongLostCopy : public testing::TestWithParam<size_t> {
protected:
  std::string name_of(size_t node) const { return w.cluster().nodes[node].name; }

  /// Both backups hold "old" and are not in sync when the primary dies.
  void SetUp() override {
    ASSERT_EQ(w.reply_to(primary, {"SET", "k", "old"}), "OK");
    w.stop(backup);
    w.stop(other);
    w.run(seconds{6});
    ASSERT_EQ(w.reply_to(primary, {"SET", "k", "lost"}), "OK");
    w.crash_process(primary);
  }
  void give_up_primary() { w.commit(backup, protocol::remove_node{name_of(primary)}); }
  void expect_to_go_on() {
    w.wait_until_settled();
    EXPECT_EQ(w.reply_to(backup, {"GET", "k"}), "old");
  }

  strong_world w{five_nodes()};
  const std::vector<size_t> owners = w.owners(0, "k");
  const size_t primary = owners[0], other = owners[GetParam()], backup = owners[3 - GetParam()];
};

TEST_P(StrongLostCopy, AnOwnerWithAnEmptyDiskDoesNotWin) {
  w.lose_disk(other);
  w.start(other);
  w.start(backup);
  w.run(seconds{6});
  give_up_primary();
  expect_to_go_on();
}

TEST_P(StrongLostCopy, AnOwnerThatLeavesAndHoldsNothingSaysSo) {
  w.lose_disk(other);
  w.start(backup);
  w.run(seconds{6});
  w.commit(backup, protocol::leave_node{name_of(other)});
  w.start(other); // By no ring that it comes to know is it to have the partition.
  w.run(seconds{6});
  give_up_primary();
  expect_to_go_on();
}

TEST_P(StrongLostCopy, AnOwnerThatIsDownIsWaitedForAndTheOperatorIsToldSo) {
  w.start(backup);
  w.run(seconds{6});
  give_up_primary();
  w.run(seconds{20});
  EXPECT_FALSE(w.settled());
  auto shown = w.order(backup, {});
  EXPECT_NE(shown.find("start those that are down"), std::string::npos) << shown;
  w.start(other);
  expect_to_go_on();
}

TEST_P(StrongLostCopy, ThePlanSaysThatAcknowledgedWritesAreLost) {
  w.start(backup);
  w.run(seconds{6});
  auto plan_to_remove = [this](size_t node) {
    return w.order(backup, {topology_order::kind::plan, {protocol::remove_node{name_of(node)}}, {}});
  };
  EXPECT_NE(plan_to_remove(other).find(R"("at_risk":0)"), std::string::npos);
  auto shown = plan_to_remove(primary);
  EXPECT_NE(shown.find(R"("at_risk":1)"), std::string::npos) << shown;
  EXPECT_NE(shown.find("all owners that are in sync are gone"), std::string::npos) << shown;
}

INSTANTIATE_TEST_SUITE_P(AskingAndAsked, StrongLostCopy, testing::Values(1, 2));

} // namespace
} // namespace crema::simulation
