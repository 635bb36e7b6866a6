#include "protocol/link/awaited_members.hpp"

#include <gtest/gtest.h>

namespace awaited_members_test {

using namespace crema;
using namespace crema::protocol;

namespace {

using nodes = std::vector<node_id>;
constexpr node_id a{1}, b{2}, c{3};

ring ring_of(const nodes& members) {
  ring r;
  for (auto id : members)
    r.members.push_back({id, "n" + std::to_string(to_index(id)), "h", "", 1});
  return r;
}

} // namespace

TEST(AwaitedMembers, AreThoseThatANewerRingNamesUntilTheirFirstLink) {
  awaited_members awaited;
  awaited.on_ring(ring_of({a}), ring_of({a, b, c}), {});
  EXPECT_EQ(awaited.among({c, a, b}), (nodes{c, b}));
  EXPECT_TRUE(awaited.arrived(b));
  EXPECT_FALSE(awaited.arrived(b)) << "Once lost, it is down like any other.";
  EXPECT_FALSE(awaited.arrived(a));
  EXPECT_EQ(awaited.among({a, b, c}), nodes{c});
}

TEST(AwaitedMembers, AreAwaitedForSomeSecondsAndWhileTheyAreMembers) {
  awaited_members awaited;
  awaited.on_ring(ring_of({a}), ring_of({a, b, c}), {});
  awaited.on_ring(ring_of({a, b, c}), ring_of({a, b}), std::chrono::seconds{1});
  EXPECT_FALSE(awaited.include(c));
  EXPECT_EQ(awaited.give_up(awaited_members::patience - std::chrono::seconds{1}), nodes{});
  EXPECT_EQ(awaited.give_up(awaited_members::patience), nodes{b});
  EXPECT_FALSE(awaited.include(b));
}

TEST(AwaitedMembers, AreThoseThatJoinTogetherWithThisNode) {
  auto first = ring_of({a, b, c});
  first.members[1].state = first.members[2].state = member_state::joining;
  awaited_members awaited;
  awaited.begin(first, c, {});
  EXPECT_EQ(awaited.among({a, b, c}), nodes{b});
}

} // namespace awaited_members_test
