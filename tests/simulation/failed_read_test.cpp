// A key of a strong bucket that one disk cannot read any more is not taken for one that does not exist.
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation {
namespace {

class StrongFailedRead : public testing::TestWithParam<size_t> {
protected:
  StrongFailedRead() {
    w.crash_process(GetParam());
    disk = w.store(GetParam()); // Taken while the node is down, it writes behind its back.
    w.start(GetParam());
    w.run(std::chrono::seconds{30}); // Until the first owner is the primary again.
  }
  void write_and_damage() {
    auto written = w.ask(GetParam(), {"SET", "k", "v"});
    w.run(std::chrono::seconds{5});
    ASSERT_EQ(*written, "OK");
    const auto& bucket = w.newest_ring().buckets.front();
    auto batch = disk->make_batch();
    batch->merge_known({bucket.id, bucket.partition_of("k", w.newest_ring().partitions())}, "k", "no", "object");
    ASSERT_TRUE(disk->write(*batch).ok());
  }
  void expect_value_or_no_reply(size_t node) {
    w.ask(node, {"GET", "other"}); // From then on a backup reads by itself.
    w.run(std::chrono::milliseconds{50});
    auto read = w.ask(node, {"GET", "k"});
    *read = "none";
    w.run(std::chrono::seconds{4});
    EXPECT_EQ(*read, w.running(node) ? "v" : "none") << "node " << node;
  }

  strong_world w;
  std::shared_ptr<storage::store> disk;
};

TEST_P(StrongFailedRead, IsShownToNoClient) {
  write_and_damage();
  expect_value_or_no_reply(GetParam());
  EXPECT_FALSE(w.running(GetParam()));
  expect_value_or_no_reply((GetParam() + 1) % 3);
}

TEST_P(StrongFailedRead, IsCopiedToNoOwner) {
  auto away = (GetParam() + 1) % 3;
  w.crash_process(away);
  write_and_damage();
  w.start(away);
  w.run(std::chrono::seconds{30});
  expect_value_or_no_reply(away);
}

INSTANTIATE_TEST_SUITE_P(OnEachNode, StrongFailedRead, testing::Values(0, 1, 2));

} // namespace
} // namespace crema::simulation
