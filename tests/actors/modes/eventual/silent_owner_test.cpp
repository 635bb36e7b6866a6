// A node that has fallen silent, and still counts as up, fails no write that the other owners can serve.
#include "tests/actors/test_cluster.hpp"

namespace crema::test::silent_owner_test {
namespace {

/// The node stays up, but the others' requests to its replicas go to `silent`.
void replace_replicas(test_cluster& c, size_t node, const caf::scoped_actor& silent) {
  auto handles = c.nodes[node].handles.handles;
  handles.replicas.assign(2, caf::actor_cast<caf::actor>(silent));
  for (size_t at = 0; at < node; ++at)
    caf::anon_send(c.nodes[at].root, peer_linked{static_cast<node_id>(node), handles});
  c.run_for(std::chrono::milliseconds{500});
}

TEST(SilentOwner, IsNotAskedForTheDotOfABlindWrite) {
  for (bucket_id db : {0, 1}) {
    test_cluster c{5, buckets()};
    caf::scoped_actor silent{c.sched().system()};
    replace_replicas(c, 4, silent);
    for (size_t i = 0; i < 64; ++i)
      ASSERT_EQ(c.ask(i % 4, put("k" + std::to_string(i), "v", db)).status, errc::ok) << i;
  }
}

TEST(SilentOwner, IsReplacedInACountOnceItIsDown) {
  test_cluster c{5, buckets()};
  for (size_t i = 0; i < 40; ++i)
    ASSERT_EQ(c.ask(0, put("k" + std::to_string(i), "v")).status, errc::ok);
  caf::scoped_actor silent{c.sched().system()};
  replace_replicas(c, 3, silent);
  replace_replicas(c, 4, silent);
  std::vector<std::optional<uint64_t>> counts;
  for (size_t at = 0; at < 3; ++at)
    c.nodes[at].backend->count_keys(0, [&counts](auto keys, const auto&) { counts.push_back(keys); });
  c.run_for(std::chrono::milliseconds{100});
  ASSERT_LT(counts.size(), 3U);
  c.kill(3);
  c.kill(4);
  c.run_for(std::chrono::milliseconds{100});
  EXPECT_EQ(counts, (std::vector<std::optional<uint64_t>>(3, 40)));
}

} // namespace
} // namespace crema::test::silent_owner_test
