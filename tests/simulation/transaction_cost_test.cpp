// What requests across partitions cost, in messages and in virtual time.
#include "apps/simulation/measured_cluster.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::transaction_cost_test {
namespace {

using namespace std::chrono_literals;

world::options sharded_nodes(size_t count) {
  auto o = measured_cluster::options_for(count, "strong", 1);
  o.cluster.partitions = 64;
  o.samples_wire = true;
  return o;
}

TEST(TransactionCost, SpreadsOverTheNodes) {
  auto busiest_of = [](size_t count) {
    measured_cluster w{sharded_nodes(count), 1ms};
    auto messages = w.busiest_node_per_transaction();
    EXPECT_TRUE(w.violations().empty()) << w.violations().front().what;
    EXPECT_GT(messages, 1);
    return messages;
  };
  EXPECT_LE(busiest_of(12), 0.4 * busiest_of(3));
}

TEST(TransactionCost, AnMgetOfTenKeysTakesOneRoundTrip) {
  measured_cluster w{sharded_nodes(5), 100ms};
  EXPECT_LE(w.slowest_mget() / 1ms, 110) << "a round trip takes 100 to 110 ms";
  EXPECT_TRUE(w.violations().empty()) << w.violations().front().what;
}

} // namespace
} // namespace crema::simulation::transaction_cost_test
