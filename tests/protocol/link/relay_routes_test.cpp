#include "protocol/link/relay_routes.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::relay_routes_test {
namespace {

using namespace std::chrono_literals;
constexpr node_id self{0}, first{1}, second{2}, target{3};
using routes = std::map<node_id, node_id>;

struct RelayRoutes : testing::Test {
  RelayRoutes() {
    for (auto peer : {first, second})
      x.on_liveness(peer, true);
    x.on_reached(second, {self, first, target});
    x.update(0s);
  }
  relay_routes x{self, 1s};
};

TEST_F(RelayRoutes, BeginAfterTheDelayAndEndWhenTheLinkIsBack) {
  EXPECT_TRUE(x.update(999ms).empty());
  EXPECT_EQ(x.update(1s).at(0).via, second);
  EXPECT_EQ(x.routes(), (routes{{target, second}}));
  x.on_liveness(target, true);
  EXPECT_EQ(x.update(2s).at(0).via, std::nullopt);
  x.on_liveness(target, false);
  EXPECT_TRUE(x.update(3s).empty()) << "the delay begins again";
}

TEST_F(RelayRoutes, KeepTheirRelayUntilItFails) {
  x.update(1s);
  x.on_reached(first, {target});
  EXPECT_TRUE(x.update(2s).empty());
  x.on_liveness(second, false);
  EXPECT_EQ(x.update(2s).at(0).via, first);
  x.on_reached(first, {});
  x.on_reached(second, {target}); // A late heartbeat of a peer that is down.
  EXPECT_EQ(x.update(2s).at(0).via, std::nullopt);
  EXPECT_TRUE(x.update(9s).empty());
}

TEST_F(RelayRoutes, UseAnEarlierReportWhenALinkBreaks) {
  x.on_liveness(first, false);
  x.update(1s);
  x.update(2s);
  EXPECT_EQ(x.routes(), (routes{{first, second}, {target, second}}));
}

TEST(IdRanges, HoldEachRunInTwoIds) {
  std::vector<node_id> nodes{self, first, second, node_id{7}};
  EXPECT_EQ(to_id_ranges(nodes), (std::vector{self, second, node_id{7}, node_id{7}}));
  EXPECT_EQ(from_id_ranges(to_id_ranges(nodes)), nodes);
  EXPECT_TRUE(from_id_ranges({second, first, target}).empty());
  EXPECT_EQ(from_id_ranges({self, node_id{UINT32_MAX}}).size(), 65'536U);
}

} // namespace
} // namespace crema::protocol::relay_routes_test
