// The last owners of a partition are removed as gone. What only they had is lost, and the change has to end.
#include "tests/simulation/small_worlds.hpp"

#include <algorithm>

namespace crema::simulation::last_owner_test {
namespace {

using std::chrono::seconds;

/// Five nodes, and one bucket with as many copies as the parameter says.
class LastOwners : public testing::TestWithParam<uint32_t> {
protected:
  static world::options options() {
    auto o = three_nodes(conflict_rule::lww);
    for (const auto* name : {"n4", "n5"}) {
      auto& node = o.cluster.nodes.emplace_back();
      node.name = node.host = name;
    }
    o.cluster.buckets.front().set({GetParam(), 1, GetParam()});
    return o;
  }

  small_world w{options()};
};

TEST_P(LastOwners, TheirRemovalEndsAndThePartitionTakesWritesAgain) {
  w.run(seconds{6});
  auto owners = w.owners(0, "k");
  size_t other = 0;
  while (std::count(owners.begin(), owners.end(), other) > 0)
    ++other;
  for (auto owner : owners)
    w.crash_process(owner);
  w.run(seconds{5});
  for (auto owner : owners) // One after the other: the first change is still under way.
    w.commit(other, protocol::remove_node{w.cluster().nodes[owner].name});
  w.wait_until_settled();

  client_request put;
  put.what = client_request::kind::put;
  put.key = put.value = "k";
  std::optional<errc> status;
  ASSERT_TRUE(w.submit(other, put, [&status](const client_reply& x) { status = x.status; }, [] {}));
  w.run(seconds{3});
  EXPECT_EQ(status, errc::ok);
}

INSTANTIATE_TEST_SUITE_P(Copies, LastOwners, testing::Values(1, 2));

} // namespace
} // namespace crema::simulation::last_owner_test
