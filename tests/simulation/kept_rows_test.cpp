// A member that is vacated while a bucket of one copy cannot move, or because it is slow.
#include "protocol/ring/slot.hpp"
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::kept_rows_test {
namespace {

using std::chrono::seconds;

/// Five nodes. The first bucket is strong and has one copy, and the second is eventual and has three.
struct scratch_world : strong_world {
  static options with_scratch() {
    auto o = with_one_partition();
    for (const auto* name : {"n4", "n5"}) {
      auto& node = o.cluster.nodes.emplace_back();
      node.name = node.host = name;
    }
    o.cluster.vacate_after = seconds{5};
    auto& scratch = o.cluster.buckets.front();
    scratch.n = scratch.r = scratch.w = 1;
    auto& orders = o.cluster.buckets.emplace_back();
    orders.name = "orders";
    orders.id = orders.db = 1;
    return o;
  }
  scratch_world() : strong_world(with_scratch()), holder(owners(0, "k").at(0)), other((holder + 1) % nodes()) {
    EXPECT_EQ(reply_to(other, {"SET", "k", "v"}), "OK");
    crash_process(holder);
    run(seconds{20});
  }
  const protocol::member& holding_member() const { return newest_ring().members.at(holder); }

  size_t holder, other;
};

TEST(KeptRows, HoldUpNoOtherBucketAndAreServedOnTheMembersReturn) {
  scratch_world w;
  ASSERT_TRUE(w.settled());
  EXPECT_FALSE(w.holding_member().votes());
  for (partition_id p = 0; std::cmp_less(p, w.cluster().partitions); ++p)
    EXPECT_FALSE(w.newest_ring().owns(w.holding_member().id, p, w.newest_ring().buckets[1]));
  w.start(w.holder);
  w.run(seconds{4});
  EXPECT_TRUE(w.holding_member().votes());
  EXPECT_EQ(w.reply_to(w.other, {"GET", "k"}), "v");
  w.run(seconds{30});
  EXPECT_FALSE(w.newest_ring().uses_partial_vacating());
  EXPECT_EQ(w.reply_to(w.other, {"GET", "k"}), "v");
}

TEST(KeptRows, EndWithTheRemovalOfTheMember) {
  scratch_world w;
  w.commit(w.other, protocol::remove_node{w.holding_member().name});
  w.run(seconds{15});
  EXPECT_TRUE(w.settled());
  EXPECT_TRUE(w.newest_ring().kept.empty());
  EXPECT_EQ(w.reply_to(w.other, {"SET", "k", "w"}), "OK");
}

TEST(SlowMember, IsVacatedAndStaysSoUntilItIsQuickAgain) {
  for (auto delay : {std::chrono::milliseconds{220}, std::chrono::milliseconds{500}}) { // Slow, and down as well.
    auto o = scratch_world::with_scratch();
    o.cluster.buckets[0].n = 3;
    strong_world w{o};
    auto delay_first_node = [&w](std::chrono::milliseconds by) {
      for (size_t other = 1; other < w.nodes(); ++other) {
        w.slow_link(0, other, by);
        w.slow_link(other, 0, by);
      }
    };
    delay_first_node(delay);
    w.run(seconds{30});
    ASSERT_TRUE(w.settled());
    EXPECT_FALSE(w.newest_ring().members[0].votes());
    auto epoch = w.newest_ring().epoch;
    w.run(seconds{20});
    EXPECT_EQ(w.newest_ring().epoch, epoch);
    delay_first_node({});
    w.run(seconds{20});
    EXPECT_FALSE(w.newest_ring().members[0].is_vacated());
  }
}

} // namespace
} // namespace crema::simulation::kept_rows_test
