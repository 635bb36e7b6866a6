// A node that has fallen silent, and still counts as up, fails no write that the other owners can serve.
#include "tests/actors/test_cluster.hpp"

namespace crema::test::silent_owner_test {
namespace {

TEST(SilentOwner, IsNotAskedForTheDotOfABlindWrite) {
  for (bucket_id db : {0, 1}) {
    test_cluster c{5, buckets()};
    caf::anon_send_exit(c.nodes[4].handles.handles.replicas[0], caf::exit_reason::kill); // Its links stay.
    caf::anon_send_exit(c.nodes[4].handles.handles.replicas[1], caf::exit_reason::kill);
    c.run_for(std::chrono::milliseconds{20});
    for (size_t i = 0; i < 64; ++i)
      ASSERT_EQ(c.ask(i % 4, put("k" + std::to_string(i), "v", db)).status, errc::ok) << i;
  }
}

} // namespace
} // namespace crema::test::silent_owner_test
