#include "protocol/modes/strong/leases.hpp"
#include "protocol/modes/strong/roles.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>

namespace crema::protocol::strong::roles_test {
namespace {

using std::chrono::milliseconds;

constexpr node_id a{0}, b{1}, c{2}, d{3};

owner_facts facts(const std::set<node_id>& lapsed, const std::set<node_id>& whole, bool ready = true) {
  return {[lapsed](node_id x) { return lapsed.count(x) > 0; }, [whole](node_id x) { return whole.count(x) > 0; },
          ready};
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

TEST(StrongRoles, OnlyAnOwnerInSyncTakesOver) {
  partition_roles now{5, 5, a, {a, c}};
  EXPECT_FALSE(roles_without_primary(now, {b, d}));
  EXPECT_FALSE(roles_without_primary(now, {a}));
  auto next = roles_without_primary(now, {b, c});
  ASSERT_TRUE(next);
  EXPECT_EQ(next->primary, c);
  EXPECT_EQ(next->in_sync, std::set<node_id>{c});
}

TEST(StrongLeases, CountFromWhenTheBeaconWasSent) {
  node_leases x{a, {milliseconds{1000}, milliseconds{1400}, milliseconds{300}}, 1, milliseconds{0}};
  EXPECT_TRUE(x.beacon_is_due(milliseconds{0}));
  EXPECT_FALSE(x.beacon_is_due(milliseconds{299}));
  EXPECT_FALSE(x.may_count_on(b, milliseconds{0}));
  x.on_answer(b, milliseconds{0}, milliseconds{900});
  EXPECT_TRUE(x.may_count_on(b, milliseconds{999}));
  EXPECT_FALSE(x.may_count_on(b, milliseconds{1000}));
  EXPECT_FALSE(x.has_lapsed(b, milliseconds{0}, milliseconds{1300}));
  EXPECT_TRUE(x.has_lapsed(b, milliseconds{0}, milliseconds{1301}));
  EXPECT_TRUE(x.may_count_on(a, milliseconds{5000})) << "a node can count on itself";
}

// Else a node that has lost its disk since becomes the primary (`crema sim --seed 44`).
TEST(StrongLeases, AWordIsVoidWhenItIsNotRepeated) {
  node_leases x{a, {milliseconds{1000}, milliseconds{1400}, milliseconds{300}}, 1, milliseconds{0}};
  x.on_word(c, b, 1, milliseconds{100});
  x.on_word(c, b, 1, milliseconds{200});
  EXPECT_EQ(x.agree_against(b, milliseconds{1199}), std::set<node_id>{c});
  EXPECT_TRUE(x.agree_against(b, milliseconds{1200}).empty());
}

TEST(StrongLeases, WhoGaveItsWordIsSilentUntilTheNextEpoch) {
  node_leases x{a, {milliseconds{1000}, milliseconds{1400}, milliseconds{300}}, 1, milliseconds{0}};
  using response = node_leases::response;
  EXPECT_TRUE(x.give_words({a, b, c}, milliseconds{1400}).empty());
  EXPECT_EQ(x.on_beacon(c, 1, milliseconds{1400}), response::answer);
  EXPECT_EQ(x.give_words({a, b, c}, milliseconds{1401}), std::vector<node_id>{b});
  EXPECT_EQ(x.on_beacon(b, 1, milliseconds{1402}), response::silence);
  x.on_word(c, b, 1, milliseconds{1402});
  EXPECT_EQ(x.agree_against(b, milliseconds{1403}), (std::set<node_id>{a, c}));
  x.on_epoch(2);
  EXPECT_TRUE(x.agree_against(b, milliseconds{1403}).empty());
  EXPECT_EQ(x.on_beacon(b, 1, milliseconds{1403}), response::newer_ring);
  EXPECT_EQ(x.on_beacon(b, 2, milliseconds{1404}), response::answer);
}

TEST(StrongLeases, WhoSpeaksAgainIsAnsweredInTheNextEpoch) {
  node_leases x{a, {milliseconds{1000}, milliseconds{1400}, milliseconds{300}}, 1, milliseconds{0}};
  EXPECT_EQ(x.give_words({a, b}, milliseconds{1401}), std::vector<node_id>{b});
  EXPECT_EQ(x.on_beacon(b, 1, milliseconds{9000}), node_leases::response::silence);
  x.on_epoch(2);
  EXPECT_TRUE(x.give_words({a, b}, milliseconds{9100}).empty()) << "it has not been silent";
  EXPECT_EQ(x.on_beacon(b, 2, milliseconds{9300}), node_leases::response::answer);
}

TEST(StrongLeases, EndForAPrimaryThatWasDeposed) {
  node_leases x{a, {milliseconds{1000}, milliseconds{1400}, milliseconds{300}}, 1, milliseconds{0}};
  EXPECT_FALSE(x.is_free_of(b, 2, milliseconds{1400})) << "before a restart it may have answered";
  EXPECT_EQ(x.on_beacon(b, 1, milliseconds{1500}), node_leases::response::answer);
  x.on_epoch(2);
  EXPECT_EQ(x.on_beacon(b, 2, milliseconds{2800}), node_leases::response::answer);
  EXPECT_FALSE(x.is_free_of(b, 2, milliseconds{2900}));
  EXPECT_TRUE(x.is_free_of(b, 2, milliseconds{2901})) << "who knows the epoch knows that it is no primary";
}

} // namespace
} // namespace crema::protocol::strong::roles_test
