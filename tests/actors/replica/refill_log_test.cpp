// What the log of a node tells of the copies that it was given.
#include "tests/actors/test_cluster.hpp"

#include <set>
#include <sstream>
#include <string>

namespace crema::test::refill_log_test {

TEST(RefillLog, HasOneLineForEachPeerThatFilledANewNode) {
  test_cluster c{4, {bucket("default", 0, conflict_rule::lww, durability::interval, 3, 2, 2)}};
  c.run_for(std::chrono::seconds{3}); // Everybody has met everybody.
  constexpr uint64_t directory = 77;
  protocol::new_node newcomer{"n5", "10.0.0.5", 7101, 6401, "", 1, directory, ""};
  using kind = topology_order::kind;
  auto planned = c.order(0, topology_order{kind::plan, {protocol::join_node{newcomer}}, {}});
  ASSERT_FALSE(planned.contains("error")) << planned;
  c.order(0, kind::commit);
  c.join(directory);
  c.run_for(std::chrono::seconds{30});
  std::set<std::string> peers;
  const std::string told = " vnodes were copied from ";
  std::istringstream log{c.log.str()};
  for (std::string line; std::getline(log, line);)
    if (auto at = line.find(told); at != std::string::npos && line.find("[n5]") < at) {
      EXPECT_TRUE(peers.insert(line.substr(at + told.size(), 2)).second) << line;
    }
  EXPECT_FALSE(peers.empty());
  EXPECT_EQ(c.log.str().find("were refilled"), std::string::npos) << "nothing was lost, so nothing is a repair";
}

} // namespace crema::test::refill_log_test
