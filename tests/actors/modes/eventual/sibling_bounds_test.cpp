// Neither the siblings of a key nor the contexts of its writers grow without bound.
#include "protocol/data/sibling_bounds.hpp"
#include "tests/actors/test_cluster.hpp"

namespace crema::test::sibling_bounds_test {
namespace {

constexpr bucket_id carts = 1;

client_request put_with(const std::string& key, std::string value, const protocol::dot_clock& context) {
  auto x = put(key, std::move(value), carts);
  x.context = context;
  return x;
}

TEST(SiblingBounds, AStaleContextAddsSiblingsOnlyUpToTheLimit) {
  test_cluster c{3, buckets()};
  auto stale = c.ask(0, get("k", carts)).context;
  protocol::dot_clock last;
  for (size_t i = 0; i < siblings_max; ++i)
    last = c.ask(0, put_with("k", "v", stale)).context;
  EXPECT_EQ(c.ask(0, put_with("k", "v", stale)).status, errc::too_many_siblings);
  EXPECT_EQ(c.ask(0, put_with("k", "v", last)).status, errc::ok) << "it replaces one";
  auto all = c.ask(1, get("k", carts));
  EXPECT_EQ(all.values.size(), siblings_max);
  ASSERT_EQ(c.ask(1, put_with("k", "merged", all.context)).status, errc::ok);
  EXPECT_EQ(values(c.ask(2, get("k", carts))), std::vector<std::string>{"merged"});
}

TEST(SiblingBounds, AStaleContextAddsBytesOnlyUpToTheLimit) {
  protocol::siblings_view stored;
  const std::string large(object_bytes_max / 2, 'x');
  for (uint64_t counter : {1, 2, 3}) // A join has taken the key beyond the limit.
    stored.siblings.push_back({{7, counter}, counter, 0, large});
  protocol::dot_clock context;
  EXPECT_TRUE(protocol::sibling_split(stored, context).put_exceeds_bytes(1));
  context.add(dot{7, 1});
  EXPECT_FALSE(protocol::sibling_split(stored, context).put_exceeds_bytes(large.size()));
  EXPECT_TRUE(protocol::sibling_split(stored, context).put_exceeds_bytes(large.size() + 1));
}

TEST(SiblingBounds, MorePlainWritersOfOneKeyThanTheLimitAllSucceed) {
  test_cluster c{3, buckets()};
  auto box = std::make_shared<inbox>();
  client_batch batch{box, {}};
  for (uint64_t id = 1; id <= 5 * siblings_max; ++id) {
    auto& x = batch.requests.emplace_back(put("k", "v", carts));
    x.id = id;
    x.read_first = true;
  }
  c.nodes[0].backend->submit(std::move(batch));
  c.run_for(std::chrono::milliseconds{500});
  ASSERT_EQ(box->received.size(), 5 * siblings_max);
  for (const auto& [id, replies] : box->received)
    ASSERT_EQ(replies.front().status, errc::ok) << replies.front().error;
  EXPECT_LE(c.ask(0, get("k", carts)).values.size(), 2 * siblings_max);
}

TEST(SiblingBounds, TheContextOfAnOnlyWriterStaysShortWhileANodeIsAway) {
  test_cluster c{3, buckets()};
  c.kill(2);
  std::map<std::string, protocol::dot_clock> contexts{{"{t}a", {}}, {"{t}b", {}}};
  for (int turn = 0; turn < 200; ++turn)
    for (auto& [key, context] : contexts) {
      context = c.ask(0, put_with(key, std::to_string(turn), context)).context;
      ASSERT_LE(context.count_gaps(), protocol::context_gaps_closed() + 1);
    }
  EXPECT_EQ(values(c.ask(1, get("{t}a", carts))), std::vector<std::string>{"199"});
}

TEST(SiblingBounds, TwoWritersThatNeverReadKeepBothValuesAndBoundedContexts) {
  test_cluster c{3, buckets()};
  std::map<std::string, protocol::dot_clock> contexts{{"phone", {}}, {"laptop", {}}};
  for (int turn = 0; turn < 300; ++turn)
    for (auto& [device, context] : contexts) {
      context = c.ask(0, put_with("k", device, context)).context;
      ASSERT_LE(context.count_gaps(), protocol::context_gaps_max + 1);
    }
  EXPECT_EQ(values(c.ask(1, get("k", carts))), (std::vector<std::string>{"phone", "laptop"}));
}

} // namespace
} // namespace crema::test::sibling_bounds_test
