// With a long durability interval, changes of the ring do not wait for the background sync.
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::long_interval_test {
namespace {

TEST(LongInterval, ANewStrongBucketServesAndAMemberLeavesWithinOneInterval) {
  auto o = strong_world::with_one_partition();
  o.cluster.durability_interval = std::chrono::seconds{60};
  auto& fourth = o.cluster.nodes.emplace_back();
  fourth.name = fourth.host = "n4";
  strong_world w{o};
  EXPECT_EQ(w.reply_to(0, {"SET", "k", "v"}), "OK");
  w.commit(0, protocol::leave_node{"n3"});
  w.run(std::chrono::seconds{15});
  EXPECT_TRUE(w.settled());
}

} // namespace
} // namespace crema::simulation::long_interval_test
