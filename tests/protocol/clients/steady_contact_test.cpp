#include "protocol/clients/steady_contact.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::steady_contact_test {
namespace {

using namespace std::chrono_literals;

struct SteadyContact : testing::Test {
  SteadyContact() {
    for (auto now = 1000ms; now <= 3s; now += 250ms) {
      x.on_heartbeat(now, true, now);
      EXPECT_EQ(x.holds(now), now >= 2s);
    }
  }
  steady_contact x{10s};
};

TEST_F(SteadyContact, EndsBeforeThePeerStopsWaiting) { EXPECT_FALSE(x.holds(3s + note_streams::patience)); }

TEST_F(SteadyContact, EndsWhenThePeerTakesThisNodeForDown) {
  x.on_heartbeat(3100ms, false, 3100ms);
  EXPECT_FALSE(x.holds(3100ms));
  x.on_heartbeat(3200ms, true, 3200ms);
  EXPECT_FALSE(x.holds(3200ms));
}

TEST_F(SteadyContact, IsNotRestoredByDelayedHeartbeats) {
  for (auto now = 6000ms; now < 9s; now += 250ms) {
    x.on_heartbeat(now - 2s, true, now);
    EXPECT_FALSE(x.holds(now));
  }
}

} // namespace
} // namespace crema::protocol::steady_contact_test
