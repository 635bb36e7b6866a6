#include "actors/link/caf_links.hpp"
#include "actors/loop/lanes.hpp"
#include "tests/support/client_loop_checks.hpp"

namespace crema::test::client_sockets_test {

TEST(ClientSockets, AreServedBesideLinksAndOnEachLane) {
  caf::actor_system_config settings;
  configure_caf(settings);
  caf::actor_system system{settings};
  for (size_t count : {1U, 2U}) {
    lanes all{system, count};
    ASSERT_EQ(all.for_clients().size(), count);
    EXPECT_EQ(all.for_actors().front() == &loop_of(system), count == 1);
    for (auto* sockets : all.for_clients())
      client_loop_checks(*sockets).all();
  }
}

} // namespace crema::test::client_sockets_test
