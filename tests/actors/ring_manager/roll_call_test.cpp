// The waits before and after a change of users.
#include "tests/actors/test_cluster.hpp"

namespace crema::test::roll_call_test {
namespace {

using kind = topology_order::kind;

class RollCall : public testing::Test {
protected:
  RollCall() { c.run_for(std::chrono::seconds{2}); }

  uint64_t add_user(size_t at, const std::string& name) {
    return c.order(at, {kind::users, {}, {}, {{name, "", "on nopass"}}}).at("epoch");
  }
  void cut_off(size_t node) {
    for (size_t other = 0; other < c.nodes.size(); ++other)
      if (other != node) {
        c.unlink(node, other);
        c.unlink(other, node);
      }
  }

  test_cluster c{3, buckets()};
};

TEST_F(RollCall, ANodeThatIsCutOffConfirmsNothing) {
  add_user(0, "first");
  cut_off(2);
  add_user(0, "second");
  auto why = c.order(2, kind::confirm).value("error", "");
  EXPECT_NE(why.find("no majority"), std::string::npos) << why;
  EXPECT_NE(why.find("n1 does not answer"), std::string::npos) << why;
}

TEST_F(RollCall, ANodeThatReturnsLearnsTheChangesThatItHasMissed) {
  add_user(0, "first");
  cut_off(2);
  auto epoch = add_user(0, "second");
  std::string told;
  c.nodes[2].backend->topology({kind::confirm, {}, {}}, [&told](std::string json) { told = std::move(json); });
  c.run_for(std::chrono::seconds{1});
  EXPECT_EQ(told, "");
  c.link_with_all(2);
  c.run_for(std::chrono::seconds{1});
  EXPECT_EQ(told, nlohmann::json({{"epoch", epoch}}).dump());
}

TEST_F(RollCall, NeitherWaitNeedsAnEpochOrADeadMember) {
  auto epoch = add_user(0, "first");
  c.kill(2);
  for (auto what : {kind::confirm, kind::spread})
    EXPECT_EQ(c.order(1, what), nlohmann::json({{"epoch", epoch}}));
}

TEST_F(RollCall, AMemberThatIsHeardButLacksTheRingIsNamed) {
  add_user(0, "first");
  caf::anon_send(c.nodes[2].ring_manager, peer_unlinked{node_id{0}, "deaf"});
  caf::anon_send(c.nodes[2].ring_manager, peer_unlinked{node_id{1}, "deaf"});
  add_user(0, "second");
  auto why = c.order(0, kind::spread).value("error", "");
  EXPECT_NE(why.find("not in force yet at n3"), std::string::npos) << why;
}

} // namespace
} // namespace crema::test::roll_call_test
