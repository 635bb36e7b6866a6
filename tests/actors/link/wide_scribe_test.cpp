#include "actors/link/caf_links.hpp"
#include "actors/link/wide_scribe.hpp"

#include <caf/actor_system_config.hpp>

#include <gtest/gtest.h>

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace crema::wide_scribe_test {
namespace {

TEST(WideScribe, ClosesItsSocketIfItLeavesTheLoopBeforeItWasThere) {
  caf::actor_system_config config;
  configure_caf(config);
  caf::actor_system system{config};
  int ends[2];
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
  auto& loop = loop_of(system);
  loop.post([&loop, fd = ends[0]] {
    auto scribe = caf::make_counted<wide_scribe>(loop, fd, nullptr);
    scribe->configure_read(caf::io::receive_policy::exactly(1));
    scribe->remove_from_loop();
  });
  constexpr int deadline_ms = 10'000;
  pollfd other{ends[1], POLLIN, 0};
  EXPECT_EQ(::poll(&other, 1, deadline_ms), 1);
  EXPECT_NE(other.revents & POLLHUP, 0);
  ::close(ends[1]);
}

} // namespace
} // namespace crema::wide_scribe_test
