#include "protocol/modes/strong/roles.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>

namespace crema::protocol::strong::roles_test {
namespace {

constexpr node_id a{0}, b{1}, c{2}, d{3};

owner_facts facts(const std::set<node_id>& lapsed, const std::set<node_id>& whole, bool ready = true) {
  return {[lapsed](node_id x) { return lapsed.contains(x); }, [whole](node_id x) { return whole.contains(x); }, ready};
}

TEST(StrongRoles, ASilentOwnerIsDroppedAndTakenInWhenItHasAll) {
  partition_roles now{5, 5, a, {a, b, c}};
  auto without = next_roles(now, a, {a, b, c}, facts({c}, {}));
  ASSERT_TRUE(without);
  EXPECT_EQ(without->in_sync, (std::set<node_id>{a, b}));
  EXPECT_FALSE(next_roles(*without, a, {a, b, c}, facts({}, {})));
  EXPECT_FALSE(next_roles(*without, a, {a, b, c}, facts({}, {c}, false))) << "first its own log is to be committed";
  EXPECT_EQ(next_roles(*without, a, {a, b, c}, facts({}, {c}))->in_sync, now.in_sync);
}

TEST(StrongRoles, APrimaryThatLeavesHandsOverWhenAllNewOwnersAreInSync) {
  std::set<node_id> owners{b, c, d};
  partition_roles now{5, 5, a, {a, b, c}};
  EXPECT_FALSE(next_roles(now, a, owners, facts({}, {})));
  now = *next_roles(now, a, owners, facts({}, {d}));
  EXPECT_EQ(now.in_sync, (std::set<node_id>{a, b, c, d}));
  now = *next_roles(now, a, owners, facts({}, {}));
  EXPECT_EQ(now.primary, b);
  now = *next_roles(now, b, owners, facts({}, {}));
  EXPECT_EQ(now.in_sync, owners);
  EXPECT_FALSE(next_roles(now, b, owners, facts({}, {})));
}

TEST(StrongRoles, AFormerOwnerGoesWithoutWaitingForADispensableOne) {
  partition_roles now{5, 5, a, {a, c, d}};
  auto known = facts({}, {});
  EXPECT_FALSE(next_roles(now, a, {a, b, d}, known));
  known.dispensable = [](node_id x) { return x == b; };
  now = next_roles(now, a, {a, b, d}, known).value();
  EXPECT_EQ(now.in_sync, (std::set<node_id>{a, d}));
  EXPECT_FALSE(next_roles(now, a, {a, b, d}, known));
}

TEST(StrongRoles, OnlyAnOwnerInSyncTakesOver) {
  partition_roles now{5, 5, a, {a, c}};
  EXPECT_FALSE(roles_without_primary(now, {b, d}));
  EXPECT_FALSE(roles_without_primary(now, {a}));
  auto next = roles_without_primary(now, {b, c});
  ASSERT_TRUE(next);
  EXPECT_EQ(next->primary, c);
  EXPECT_EQ(next->in_sync, std::set<node_id>{c});
}

} // namespace
} // namespace crema::protocol::strong::roles_test
