// The replicas that a listing needs. tests/simulation/listings_test.cpp has the keys that it then finds.
#include "tests/actors/test_cluster.hpp"

namespace crema::test::listing_quorum_test {
namespace {

TEST(ListingQuorum, CountsFallbacksForRButNotForPr) {
  test_cluster c{5, buckets()};
  c.run_for(std::chrono::seconds{3});
  c.kill(3);
  c.kill(4);
  auto partitions_served = [&c](protocol::quorum_level pr) {
    auto served = std::make_shared<uint32_t>(0);
    key_query query;
    query.read_owners = pr;
    for (; std::cmp_less(query.partition, c.cluster.partitions); ++query.partition)
      c.nodes[0].backend->list_keys(query, [served](const key_page& x) { *served += x.status == errc::ok ? 1 : 0; });
    c.run_for(std::chrono::seconds{6});
    return *served;
  };
  EXPECT_EQ(partitions_served({}), c.cluster.partitions);
  EXPECT_LT(partitions_served({protocol::quorum_level::kind::quorum, 0}), c.cluster.partitions);
}

} // namespace
} // namespace crema::test::listing_quorum_test
