#include "protocol/sync/vnode_turns.hpp"

#include <gtest/gtest.h>

#include <optional>

namespace vnode_turns_test {

using namespace crema;
using namespace crema::protocol;

namespace {

constexpr node_id self{0}, other{1};
constexpr vnode_id here{5, 0};

/// Two nodes; the first owns partition 0, of which a bucket was created in epoch 3.
ring ring_with(std::vector<node_id> owners) {
  ring result;
  result.epoch = 7;
  result.members = {{self, "n1", "h1", "", 1}, {other, "n2", "h2", "", 1}};
  result.members.front().directory = 42;
  result.members.front().named = 2;
  result.owners = {std::move(owners)};
  bucket b;
  b.id = here.bucket;
  b.n = 1;
  b.created = 3;
  result.buckets = {b};
  return result;
}

TEST(VnodeTurns, AVnodeOfANewBucketIsCompleteIfItsDirectoryIsOlder) {
  auto r = ring_with({self});
  const auto& b = r.buckets.front();
  EXPECT_TRUE(begins_complete(r, self, 42, b, 0));
  EXPECT_FALSE(begins_complete(r, self, 43, b, 0)) << "another directory: what it had may be lost";
  EXPECT_FALSE(begins_complete(r, self, 0, b, 0));
  r.members.front().named = 4;
  EXPECT_FALSE(begins_complete(r, self, 42, b, 0)) << "it came after the bucket";
  EXPECT_FALSE(begins_complete(ring_with({other}), self, 42, b, 0)) << "it is no owner";
  r = ring_with({self});
  r.buckets.front().created = 1;
  EXPECT_FALSE(begins_complete(r, self, 42, r.buckets.front(), 0)) << "of the configuration: older than any directory";
}

TEST(VnodeTurns, WhatStoodInForAnOwnerHasToLearnWhenItOwns) {
  EXPECT_EQ(state_of_owner(ring_with({self}), self, here, vnode_role::temporary, vnode_state::complete, 7),
            std::optional{vnode_state::unsure});
  EXPECT_EQ(state_of_owner(ring_with({self}), self, here, vnode_role::owner, vnode_state::complete, 1), std::nullopt);
}

TEST(VnodeTurns, ACopyOpensWithWhatThePlannerHasSeen) {
  auto r = ring_with({self});
  dot_clock met, more;
  met.add(dot{1, 1});
  more.add(dot_range{1, 1, 2});
  opening_task task{here, met, r.since_of(0)};
  EXPECT_TRUE(opens(r, task, vnode_role::owner, vnode_state::catching_up, more));
  EXPECT_FALSE(opens(r, task, vnode_role::owner, vnode_state::catching_up, {})) << "it was made anew";
  EXPECT_FALSE(opens(r, task, vnode_role::owner, vnode_state::filling, more));
  EXPECT_FALSE(opens(r, task, vnode_role::temporary, vnode_state::catching_up, more));
  ++task.epoch;
  EXPECT_FALSE(opens(r, task, vnode_role::owner, vnode_state::catching_up, more)) << "the owners have changed";
}

} // namespace

} // namespace vnode_turns_test
