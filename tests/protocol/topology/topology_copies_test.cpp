// What a plan says that it copies is what nodes lack afterwards, bucket by bucket.
#include "protocol/topology/topology_copies.hpp"

#include "protocol/topology/topology_plan.hpp"
#include "tests/protocol/topology_life.hpp"

#include <gtest/gtest.h>

namespace topology_copies_test {

using namespace crema;
using namespace crema::protocol;

namespace {

constexpr uint32_t partitions = 64;
const planning given{1, equal_sizes(partitions, 10), {}};

/// Five nodes and a bucket of three copies.
ring five_nodes() {
  auto r = first_ring(members(5), 3, partitions);
  bucket b;
  b.name = "default";
  r.buckets = {b};
  return r;
}

ring after(const ring& now, const std::vector<topology_change>& changes) {
  auto next = allowed(plan_topology(now, changes, given)).after;
  if (next.joint())
    next = allowed(complete_change(next));
  return next.former.empty() ? next : allowed(settle_change(next));
}

create_bucket wide() {
  create_bucket x;
  x.name = "wide";
  x.settings.n = 4;
  return x;
}

} // namespace

TEST(TopologyCopies, CountWhatPlacesHoldThatNoBucketUsesAnyMore) {
  auto now = after(after(five_nodes(), {wide()}), {drop_bucket{"wide"}});
  ASSERT_EQ(now.owners.front().size(), 4U);
  for (const topology_change& change :
       {topology_change{remove_node{"n4"}}, topology_change{leave_node{"n0"}},
        topology_change{join_node{node_named(7)}}, topology_change{replace_node{"n1", node_named(7), false}}}) {
    SCOPED_TRACE(to_words(change));
    auto plan = allowed(plan_topology(now, {change}, given));
    EXPECT_GT(plan.moved, 0U);
    EXPECT_EQ(plan.moved, lacking(plan.after));
    EXPECT_EQ(plan.lost, 0U);
    uint64_t copied = 0, bytes = 0;
    for (const auto& t : plan.transfers) {
      copied += t.partitions;
      bytes += t.bytes;
    }
    EXPECT_EQ(copied, plan.moved);
    EXPECT_EQ(bytes, plan.moved * 10);
  }
}

TEST(TopologyCopies, AreNoneForABucketThatIsNewAndSomeForOneThatGetsMore) {
  auto plan = allowed(plan_topology(five_nodes(), {wide()}, given));
  EXPECT_EQ(plan.moved, 0U) << "There is nothing in it.";
  plan = allowed(plan_topology(five_nodes(), {copies_of(4)}, given));
  EXPECT_EQ(plan.moved, partitions);
  EXPECT_EQ(plan.moved, lacking(plan.after));
}

} // namespace topology_copies_test
