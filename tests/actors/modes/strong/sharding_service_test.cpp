#include "protocol/modes/strong/request.hpp"
#include "tests/actors/test_cluster.hpp"

namespace crema::test::sharding_service_test {
namespace {

using namespace std::chrono_literals;
using kind = topology_order::kind;

class Sharding : public testing::Test {
protected:
  static config::bucket_config db0() {
    auto b = bucket("db0", 0, conflict_rule::lww, durability::fsync, 3, 2, 2);
    b.mode = protocol::bucket_mode::strong;
    b.in_one_partition = true;
    return b;
  }

  Sharding() {
    c.run_for(3s);
    EXPECT_FALSE(c.order(0, {kind::plan, {protocol::shard_bucket{"0"}}, {}}).contains("error"));
    EXPECT_FALSE(c.order(0, kind::commit).contains("error"));
  }

  /// The request names the old bucket, as it would from a gateway that has not seen the switch.
  int64_t increment(size_t node, const std::string& key) {
    client_request r;
    r.what = client_request::kind::run;
    r.key = key;
    r.value = protocol::strong::encode_command({"incr", key});
    auto told = c.ask(node, r, 10s);
    EXPECT_EQ(told.status, errc::ok) << told.error;
    return told.values.empty() ? -1 : protocol::strong::decode_reply(told.values[0].value).value().number;
  }

  void count_until_sharded(size_t node) {
    for (int i = 0; i < 500 && !c.order(node, kind::show)["sharding"].is_null(); ++i)
      for (auto& [key, count] : counts)
        ASSERT_EQ(increment(node, key), ++count);
    EXPECT_EQ(c.order(node, kind::show)["buckets"][0]["transactions"], "slot");
    for (auto& [key, count] : counts)
      EXPECT_EQ(increment(node, key), ++count);
  }

  test_cluster c{3, {db0()}};
  std::map<std::string, int64_t> counts{{"a", 0}, {"b", 0}, {"c", 0}};
};

TEST_F(Sharding, NoWriteFailsIsLostOrRunsTwice) { count_until_sharded(1); }

TEST_F(Sharding, EndsWithoutTheNodeThatLedTheSource) {
  counts["a"] = increment(0, "a");
  auto ring = *protocol::decode_ring(load_ring_record(*storage::open_memory(c.nodes[0].disk)).record->value);
  auto primary = to_index(ring.roles.begin()->second.primary);
  ASSERT_TRUE(ring.sharding);
  c.kill(primary);
  auto other = (primary + 1) % 3;
  auto note = [&] { return c.order(other, kind::show)["sharding"]["note"].get<std::string>(); };
  for (int i = 0; i < 600 && note().empty(); ++i)
    c.run_for(100ms);
  ASSERT_EQ(note(), "the primary of the db has changed") << c.log.str();
  count_until_sharded(other);
}

} // namespace
} // namespace crema::test::sharding_service_test
