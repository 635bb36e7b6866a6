// A consumer of the change feed that has read a damaged value ends up with the repaired one.
#include "protocol/modes/strong/request.hpp"
#include "tests/actors/test_cluster.hpp"

namespace crema::test::feed_after_repair_test {
namespace {

using namespace std::chrono_literals;

class FeedAfterRepair : public testing::TestWithParam<protocol::bucket_mode> {
protected:
  static config::bucket_config fed() {
    auto b = bucket("fed", 0, conflict_rule::lww, durability::fsync, 3, 2, 2);
    b.mode = GetParam();
    b.in_one_partition = b.has_primaries();
    b.keep_changes_s = 3600;
    return b;
  }

  /// Changes the value below the node, in a way that keeps the record well-formed.
  void rot(size_t node) {
    c.kill(node);
    vnode_id place{0, fed().partition_of("key", c.cluster.partitions)};
    auto store = storage::open_memory(c.nodes[node].disk);
    auto record = store->get(place, "key").object.value();
    auto batch = store->make_batch();
    batch->replace(place, "key", record.replace(record.find("sound"), 5, "wrong"));
    ASSERT_TRUE(store->write(*batch).ok() && store->sync().ok());
    c.start(node);
    c.link_with_all(node);
    c.run_for(60s);
  }

  /// Applies the feed up to its end, and begins again when it is told to.
  void follow(size_t node) {
    for (int calls = 0; calls < 20; ++calls) {
      if (cursor.partitions.empty())
        cursor.partitions.assign(fed().partitions_in_use(c.cluster.partitions), {""});
      std::optional<protocol::feed_result> found;
      c.nodes[node].backend->read_changes({cursor}, [&found](protocol::feed_result x) { found = std::move(x); });
      c.run_for(1s);
      ASSERT_TRUE(found);
      cursor = found->failed ? protocol::feed_cursor{} : found->cursor;
      if (found->failed)
        value.clear();
      for (const auto& x : found->changes)
        value = x.values.at(0).bytes;
      if (!found->failed && found->reached == protocol::feed_result::state::end)
        return;
    }
    FAIL() << "the feed has no end";
  }

  test_cluster c{3, {fed()}};
  protocol::feed_cursor cursor;
  std::string value;
};

TEST_P(FeedAfterRepair, AScrubLeavesNoConsumerWithTheDamagedValue) {
  c.run_for(3s);
  auto write = put("key", "sound");
  if (fed().has_primaries()) {
    write.what = client_request::kind::run;
    write.value = protocol::strong::encode_command({"set", "key", "sound"});
  }
  ASSERT_EQ(c.ask(0, write, 20s).status, errc::ok);
  c.run_for(3s);
  auto has_read_damage = false;
  for (size_t node = 0; node < 3; ++node) {
    rot(node);
    cursor = {};
    follow(node);
    has_read_damage = has_read_damage || value == "wrong";
    repair_order scrub;
    scrub.what = repair_order::kind::start;
    for (auto& x : c.nodes)
      x.backend->repair(scrub, [](const std::string&) {});
    c.run_for(60s);
    follow((node + 1) % 3);
    EXPECT_EQ(value, "sound") << "n" << node + 1;
  }
  EXPECT_TRUE(has_read_damage);
}

INSTANTIATE_TEST_SUITE_P(Modes, FeedAfterRepair,
                         testing::Values(protocol::bucket_mode::eventual, protocol::bucket_mode::strong));

} // namespace
} // namespace crema::test::feed_after_repair_test
