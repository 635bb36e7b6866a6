// A node that is too old for a feature of the ring prevents its plan, and later can neither link nor join.
#include "tests/actors/test_cluster.hpp"

namespace crema::test::older_nodes_test {
namespace {

using kind = topology_order::kind;

class OlderNodes : public testing::Test {
protected:
  OlderNodes() { c.run_for(std::chrono::seconds{3}); } // All members have met.

  bool may_link(uint16_t version) {
    auto peer = c.nodes[1].handles.self;
    peer.version = version;
    return static_cast<bool>(c.say_hello(0, peer));
  }

  bool may_join(uint16_t version) {
    join_request x;
    x.version = version;
    x.cluster = c.cluster.cluster;
    x.node = "newcomer";
    caf::scoped_actor self{c.nodes[0].root.home_system()};
    auto request = self->request(c.nodes[0].root, caf::infinite, x);
    c.sched().run();
    auto is_answered = false;
    request.receive([&](const join_answer&) { is_answered = true; }, [](const caf::error&) {});
    return is_answered;
  }

  void commit(std::vector<protocol::topology_change> changes) {
    auto planned = c.order(0, topology_order{kind::plan, std::move(changes), {}});
    ASSERT_FALSE(planned.contains("error")) << planned;
    ASSERT_TRUE(c.order(0, kind::commit).contains("epoch"));
  }

  void expect_oldest(uint16_t version) {
    EXPECT_TRUE(may_link(version));
    EXPECT_TRUE(may_join(version));
    EXPECT_FALSE(may_link(version - 1));
    EXPECT_FALSE(may_join(version - 1));
  }

  static protocol::create_bucket strong_bucket() {
    protocol::create_bucket x;
    x.name = "shop";
    x.mode = protocol::bucket_mode::strong;
    return x;
  }

  test_cluster c{3, buckets()};
};

TEST_F(OlderNodes, AreWelcomeInAClusterWithoutNewerFeatures) { expect_oldest(message_version_oldest); }

TEST_F(OlderNodes, PreventAPlanWhileTheyAreLinked) {
  c.unlink(0, 1);
  caf::anon_send(c.nodes[0].root, peer_linked{node_id{1}, c.nodes[1].handles.handles, first_with_min_in_sync - 1});
  c.sched().run();
  auto shop = strong_bucket();
  auto refusal = [&] { return c.order(0, topology_order{kind::plan, {shop}, {}}).value("error", ""); };
  EXPECT_EQ(refusal(), "");
  shop.settings.min_in_sync = 3;
  EXPECT_EQ(refusal(),
            "n2 runs an older program, which does not know min_in_sync (allowed: after it has been upgraded)");
  shop.settings.ordered_pipelines = true;
  EXPECT_EQ(refusal().find("n2 has not been seen with this release, which ordered_pipelines needs"), 0U);
}

TEST_F(OlderNodes, AreKeptOutByUsers) {
  ASSERT_TRUE(c.order(0, topology_order{kind::users, {}, {}, {{"app", "", "on nopass"}}}).contains("epoch"));
  expect_oldest(first_with_modes);
}

TEST_F(OlderNodes, AreKeptOutByAStrongBucket) {
  commit({strong_bucket()});
  expect_oldest(first_with_modes);
}

TEST_F(OlderNodes, AreKeptOutByMinInSync) {
  auto shop = strong_bucket();
  shop.settings.min_in_sync = 3;
  commit({shop});
  expect_oldest(first_with_min_in_sync);
}

} // namespace
} // namespace crema::test::older_nodes_test
