// Expiry in a strong bucket when clocks differ.
#include "tests/protocol/modes/strong/lone_primary.hpp"
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::expiry_test {
namespace {

class StrongExpiry : public testing::Test, protected three_replicas {
protected:
  void SetUp() override { name(a, {a, b, c}); }
};

TEST_F(StrongExpiry, AKeyThatWasSeenExpiredStaysExpiredAfterAFailover) {
  for (const auto& look : std::vector<arguments>{{"GET", "lock"}, {"kv.versions", "lock"}, {"kv.page", ""}}) {
    name(a, {a, b, c});
    ASSERT_EQ(ask({"SET", "lock", "mine", "PX", "1000"}), "OK");
    wall.ms += 1100;
    ASSERT_NE(ask(look), "no answer");
    wall.ms -= 500;
    name(b, {b, c});
    EXPECT_EQ(ask({"GET", "lock"}), "nil") << "after " << look.front();
  }
}

TEST_F(StrongExpiry, NothingDependsOnATimeThatIsNotConfirmed) {
  ASSERT_EQ(ask({"SET", "lock", "mine", "EX", "1800"}), "OK");
  auto right = std::exchange(wall, {wall.ms + 7'200'000, false});
  pass(std::chrono::seconds{1});
  for (const auto& command : std::vector<arguments>{
           {"GET", "lock"}, {"SET", "lock", "thief", "NX"}, {"SET", "other", "x", "EX", "10"}, {"kv.page", ""}})
    EXPECT_NE(ask(command).find("refused: the request depends on an expiry"), std::string::npos) << command.front();
  EXPECT_EQ(ask({"SET", "plain", "x"}), "OK");
  wall = right;
  EXPECT_EQ(ask({"GET", "lock"}), "mine");
  EXPECT_EQ(ask({"GET", "other"}), "nil");
}

TEST(StrongExpirySweep, StopsBeforeAColdKeyAndGoesOnThere) {
  lone_primary p;
  p.does_chores = false;
  for (int i = 0; i < 10; ++i)
    p.run({"SET", "k" + std::to_string(i), "x", "PX", std::to_string(100 + i)});
  p.now_ms += 1000;
  p.store.cold_key = "k5";
  p.tick();
  EXPECT_EQ(p.store.read("k3"), "");
  EXPECT_NE(p.store.read("k5"), "");
  ASSERT_TRUE(p.x.has_chores());
  p.store.cold_key.clear();
  p.does_chores = true;
  p.commit();
  for (int i = 0; i < 10; ++i)
    EXPECT_EQ(p.store.read("k" + std::to_string(i)), "") << i;
}

} // namespace
} // namespace crema::protocol::strong::expiry_test
