// Data directories are copied to new disks. Each copy is a new voter, and no old majority is left to admit it.
#include "tests/simulation/small_worlds.hpp"

#include <nlohmann/json.hpp>

namespace crema::simulation::moved_disks_test {
namespace {

using std::chrono::seconds;

class MovedDisks : public testing::Test {
protected:
  void SetUp() override { ASSERT_EQ(w.reply_to(0, {"SET", "order", "17"}), "OK"); }

  void stop_and_move(const std::vector<size_t>& nodes) {
    for (auto node : nodes)
      w.stop(node);
    w.run(seconds{5});
    for (auto node : nodes)
      w.move_disk(node);
  }
  void crash_all() {
    for (size_t node = 0; node < 3; ++node)
      w.crash_process(node);
  }
  void start(const std::vector<size_t>& nodes) {
    for (auto node : nodes)
      w.start(node);
    w.run(seconds{15});
  }
  void force_new_disks() {
    auto shown = nlohmann::json::parse(w.order(0, {topology_order::kind::force, {}, {}}));
    ASSERT_GT(shown.value("at_risk", 0), 0) << shown;
    w.order(0, {topology_order::kind::force, {}, shown["next_epoch"].get<uint64_t>()});
    w.run(seconds{10});
  }
  bool serves() { return w.reply_to(1, {"GET", "order"}) == "17" && w.reply_to(1, {"SET", "other", "x"}) == "OK"; }

  strong_world w;
};

TEST_F(MovedDisks, AClusterThatStoppedCleanlyRecoversWhenAllMembersAreBack) {
  stop_and_move({0, 1, 2});
  auto epoch = w.newest_ring().epoch;
  start({0, 1});
  EXPECT_EQ(w.newest_ring().epoch, epoch) << "the third member may know more";
  start({2});
  EXPECT_TRUE(serves());
  w.commit(0, protocol::create_bucket{"later", {}, conflict_rule::lww, {}});
}

TEST_F(MovedDisks, AMajorityMayMoveWhileTheOtherMemberRuns) {
  stop_and_move({0, 1});
  start({0, 1});
  EXPECT_TRUE(serves());
}

TEST_F(MovedDisks, CopiesKeepTheirVotesThroughACrash) {
  stop_and_move({0, 1, 2});
  start({0, 1, 2});
  auto members = w.newest_ring().members;
  crash_all();
  start({0, 1, 2});
  EXPECT_TRUE(serves());
  EXPECT_EQ(w.newest_ring().members, members);
}

TEST_F(MovedDisks, CopiesOfRunningNodesWaitForAnOperator) {
  crash_all();
  for (size_t node = 0; node < 3; ++node)
    w.move_disk(node);
  start({0, 1, 2});
  EXPECT_FALSE(serves());
  force_new_disks();
  EXPECT_TRUE(serves());
}

TEST_F(MovedDisks, AnOperatorCanGoOnWithoutAMemberThatIsGone) {
  stop_and_move({0, 1, 2});
  start({0, 1});
  force_new_disks();
  protocol::set_bucket two_copies{"default", {}};
  two_copies.settings.n = 2;
  w.order(0, {topology_order::kind::plan, {protocol::remove_node{"n3"}, two_copies}, {}});
  w.order(0, {topology_order::kind::commit, {}, {}});
  w.wait_until_settled();
  EXPECT_TRUE(serves());
}

TEST_F(MovedDisks, NothingIsForcedWhileAMajorityVotes) {
  EXPECT_NE(w.order(0, {topology_order::kind::force, {}, {}}).find("nothing has to be forced"), std::string::npos);
}

} // namespace
} // namespace crema::simulation::moved_disks_test
