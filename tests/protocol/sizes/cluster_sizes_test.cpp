#include "protocol/sizes/cluster_sizes.hpp"

#include "protocol/sizes/uneven_load.hpp"
#include "tests/protocol/topology_life.hpp"

namespace crema::protocol::cluster_sizes_test {
namespace {

TEST(ClusterSizes, PreferThePrimaryAndIgnoreLaggingReplicas) {
  auto now = first_ring(members(3), 3);
  auto& b = now.buckets.emplace_back();
  b.name = "db1";
  b.id = b.db = 1;
  b.mode = bucket_mode::strong;
  b.in_one_partition = true;
  vnode_id vnode{1, b.partition_of({}, now.partitions())};
  now.roles[vnode] = {1, 1, node_id{0}, {node_id{0}, node_id{1}}};
  std::map<uint32_t, size_report> reports;
  reports[2].vnodes.push_back({vnode, 9, 900});
  EXPECT_TRUE(combine_reports(now, reports).buckets.empty());
  EXPECT_FALSE(is_unused_db(b, combine_reports(now, reports)));
  reports[1].vnodes.push_back({vnode, 5, 500});
  EXPECT_EQ(combine_reports(now, reports).buckets.at(1).keys, 5U);
  EXPECT_TRUE(combine_reports(now, reports).buckets.at(1).is_exact);
  reports[0].vnodes.push_back({vnode, 0, 0});
  EXPECT_TRUE(is_unused_db(b, combine_reports(now, reports)));
  reports[0].requests_per_second[1] = reports[2].requests_per_second[1] = 0.75;
  EXPECT_FALSE(is_unused_db(b, combine_reports(now, reports)));
}

TEST(ClusterSizes, ShowABusyNodeThatTakesMostRequestsOfASpreadBucket) {
  auto now = first_ring(members(3), 3);
  now.buckets.resize(1);
  auto notes_for = [&now](const std::vector<double>& rates) {
    std::map<uint32_t, size_report> reports;
    for (uint32_t n = 0; n < rates.size(); ++n)
      reports[n].requests_per_second[0] = rates[n];
    return uneven_load(now, combine_reports(now, reports), false);
  };
  EXPECT_EQ(notes_for({200, 600, 200}).at(0).find(now.members[1].name + " takes 60 %"), 0U);
  for (const auto& rates : {std::vector<double>{450, 300, 250}, {10, 0, 0}, {600, 400}, {1000}})
    EXPECT_TRUE(notes_for(rates).empty()) << rates.front();
  now.buckets[0].in_one_partition = true;
  EXPECT_TRUE(notes_for({1000, 0, 0}).empty());
}

TEST(ClusterSizes, ExtrapolateASampleAndCountEachKeyOnce) {
  topology_life life{first_ring(members(3), 3, 8), 3};
  std::map<uint32_t, size_report> reports;
  reports[0].vnodes = {{{0, 0}, 10, 100}, {{0, 1}, 30, 300}, {{5, 0}, 1, 1}};
  reports[1].vnodes.push_back({{0, 0}, 9, 90});
  auto sizes = combine_reports(life.now, reports);
  ASSERT_EQ(sizes.buckets.size(), 1U);
  EXPECT_EQ(sizes.buckets.at(0).keys, 160U);
  EXPECT_FALSE(sizes.buckets.at(0).is_exact);
  EXPECT_EQ(sizes.bytes.at({0, 1}), 300U);
  EXPECT_EQ(sizes.bytes.at({0, 7}), 200U);
  EXPECT_EQ(bytes_owned(life.now, sizes.bytes).at(node_id{2}), 1600U);
}

} // namespace
} // namespace crema::protocol::cluster_sizes_test
