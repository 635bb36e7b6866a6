// A node says that it is ready when clients are served through it.
#include "tests/actors/test_cluster.hpp"

namespace crema::test::ready_test {
namespace {

using std::chrono::milliseconds;

TEST(Ready, ComesWithTheFirstWriteHoweverRarelyTheDiskIsSynced) {
  test_cluster c{3, {bucket("default", 0, conflict_rule::lww, durability::interval, 3, 2, 2)}, std::chrono::minutes{1}};
  for (size_t i = 0; i < 3; ++i) {
    for (int tries = 0; tries < 100 && !c.nodes[i].ready; ++tries)
      c.run_for(milliseconds{100});
    EXPECT_TRUE(c.nodes[i].ready) << i;
    EXPECT_EQ(c.ask(i, put("k", "v")).status, errc::ok) << i;
  }
}

TEST(Ready, IsANodeThatFindsNobody) {
  test_cluster c{3, {bucket("default", 0, conflict_rule::lww, durability::interval, 3, 2, 2)}};
  c.kill(0);
  c.kill(1);
  c.kill(2);
  c.nodes[0].ready = false;
  c.start(0);
  c.run_for(milliseconds{3000});
  EXPECT_TRUE(c.nodes[0].ready);
}

// No time passes in this test, because a client can send a command at any moment after a link has changed.
TEST(Ready, TheGatewayKnowsOfAnOlderMemberAsSoonAsItIsLinked) {
  test_cluster c{3};
  const auto& node = c.nodes[0];
  const uint16_t older = message_version_newest - 1;
  c.kill(0);
  c.start(0);
  caf::anon_send(node.root, peer_linked{node_id{1}, c.nodes[1].handles.handles, older});
  c.link(0, 2);
  c.sched().run();
  EXPECT_EQ(node.oldest_version, older);

  c.run_for(milliseconds{500});
  c.unlink(0, 1);
  c.sched().run();
  EXPECT_EQ(node.oldest_version, message_version_newest);
}

} // namespace
} // namespace crema::test::ready_test
