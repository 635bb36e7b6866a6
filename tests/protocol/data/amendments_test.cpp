// Changes of expiry at the level of vnodes (docs/internals/eventual.md, "Amendments").
#include "protocol/data/adds_value.hpp"
#include "tests/protocol/memory_sink.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>

namespace crema::protocol::amendments_test {
namespace {

using values = std::vector<std::string>;
using standing = vnode::standing;
constexpr auto lww = conflict_rule::lww;
constexpr auto siblings = conflict_rule::siblings;
constexpr timestamp noon = from_micros(1'700'000'000'000'000);
constexpr uint64_t noon_ms = 1'700'000'000'000;

std::string read_of(const test_replica& x) { return x.node.expanded(x.sink.stored("k")).value(); }

standing standing_at(const test_replica& x, std::string_view read, uint64_t now_ms = noon_ms) {
  return x.node.standing_of(read, x.sink.stored("k"), now_ms);
}

/// Amends all values of `read`. Without a deadline, it removes the register.
vnode::given amend(test_replica& at, std::string_view read, std::optional<expiry_ms> deadline, timestamp time) {
  write_intent write{"k", !deadline, {}, deadline.value_or(0)};
  if (auto x = decode_lww(read)) {
    write.value = x->value;
    write.amends = x->place();
  } else {
    write.amended_siblings = view_siblings(read)->siblings;
  }
  return at.node.give(write, time, at.sink);
}

void clean(test_replica& x, timestamp horizon = 0, uint64_t expired_ms = 0) {
  auto what = x.node.clean(x.sink.stored("k"), 0, horizon, expired_ms);
  if (what.erase)
    x.sink.objects.clear();
  else if (what.replace)
    x.sink.objects["k"] = *what.replace;
}

TEST(RegisterAmendment, IsRefusedOnceTheValueIsReplaced) {
  test_replica a(lww, 1), b(lww, 2);
  auto write = a.give("k", "v", noon);
  EXPECT_EQ(standing_at(a, write.delta), standing::current);
  EXPECT_EQ(standing_at(b, write.delta), standing::unknown);
  b.apply(write, "k");
  b.give("k", std::nullopt, noon + 1);
  EXPECT_EQ(standing_at(b, write.delta), standing::replaced);
  b.sink.objects.clear();
  EXPECT_EQ(standing_at(b, write.delta), standing::gone) << "the tombstone has been purged";
}

TEST(RegisterAmendment, IsLeftToAnotherOwnerByOneThatHasPurgedItsExpiredCopy) {
  test_replica a(lww, 1), stale(lww, 2);
  stale.apply(a.give("k", "v", noon, nullptr, 1000), "k");
  auto renewed = amend(a, read_of(a), noon_ms + 9000, noon + 1);
  stale.sink.objects.clear();
  EXPECT_EQ(standing_at(stale, renewed.delta, noon_ms + 2000), standing::unknown);
}

TEST(RegisterAmendment, ATombstoneRemovesOnlyItsValueAndAllRenewalsOfThat) {
  test_replica a(lww, 1), b(lww, 2);
  auto value = a.give("k", "v", noon).delta;
  auto newer = b.give("k", "newer", noon + 1).delta;
  auto removal = amend(a, value, std::nullopt, noon + 2).delta;
  auto renewal = amend(b, value, noon_ms + 9000, noon + 3).delta;
  EXPECT_TRUE(decode_lww(removal).value().tombstone);
  EXPECT_EQ(encode_lww(*decode_lww(removal)), removal);
  EXPECT_FALSE(decode_lww(removal + 'x'));
  EXPECT_FALSE(decode_lww(removal.substr(0, removal.size() - 1)));
  EXPECT_EQ(join_encoded(value, removal), removal);
  EXPECT_EQ(join_encoded(renewal, removal), removal);
  EXPECT_EQ(join_encoded(removal, renewal), removal);
  EXPECT_EQ(join_encoded(removal, newer), newer);
}

class AnyAmendment : public testing::TestWithParam<conflict_rule> {
protected:
  AnyAmendment() { b.apply(a.give("k", "v", noon, nullptr, 1000), "k"); }
  test_replica a{GetParam(), 1}, b{GetParam(), 2};
};

TEST_P(AnyAmendment, IsNotOverruledByAnOlderCopyThatHasExpiredOrIsEmptied) {
  amend(a, read_of(a), noon_ms + 9000, noon + 1);
  EXPECT_EQ(standing_at(b, read_of(a), noon_ms + 2000), standing::current);
  b.sink.objects["k"] = b.node.emptied(b.sink.stored("k"), noon_ms + 2000).value();
  EXPECT_EQ(standing_at(b, read_of(a), noon_ms + 2000), standing::current);
  auto again = amend(b, read_of(a), noon_ms + 20'000, noon + 2);
  EXPECT_FALSE(adds_value(again.delta));
  EXPECT_EQ(GetParam() == lww ? values{std::string{b.winner("k")->value}} : b.values("k"), values{"v"});
}

TEST_P(AnyAmendment, IsRefusedAfterTheLatestDeadline) {
  EXPECT_EQ(standing_at(b, read_of(a), noon_ms + 999), standing::current);
  EXPECT_EQ(standing_at(b, read_of(a), noon_ms + 1000), standing::gone);
  amend(b, read_of(b), noon_ms + 10, noon + 1);
  EXPECT_EQ(standing_at(b, read_of(a), noon_ms + 9), standing::current);
  EXPECT_EQ(standing_at(b, read_of(a), noon_ms + 10), standing::replaced);
}

INSTANTIATE_TEST_SUITE_P(RegistersAndSiblings, AnyAmendment, testing::Values(lww, siblings));

TEST(SiblingAmendment, HasOneOutcomeInAnyOrderByDeltasOrPages) {
  test_replica a(siblings, 1), b(siblings, 2), c(siblings, 3);
  auto replaced = a.give("k", "replaced", noon, nullptr, 1000);
  auto context = a.read("k").seen;
  auto kept = a.give("k", "kept", noon + 1, nullptr, 1000);
  auto read = read_of(a);
  const std::vector<vnode::given> writes{replaced, kept, a.give("k", "new", noon + 2, &context),
                                         amend(b, read, noon_ms + 9000, noon + 3), amend(c, read, 0, noon + 4)};
  const std::vector<sibling> expected{{kept.id, noon + 1, 0, "kept", {noon + 4, writes[4].id}},
                                      {writes[2].id, noon + 2, 0, "new"}};
  std::vector<size_t> order(writes.size());
  std::iota(order.begin(), order.end(), 0);
  do {
    test_replica by_deltas(siblings, 4), by_pages(siblings, 5);
    by_pages.apply(writes[order.back()], "k");
    for (auto i : order) {
      EXPECT_TRUE(by_deltas.apply(writes[i], "k"));
      by_pages.apply(by_deltas.page("k", by_pages.node.clock()));
      clean(by_deltas); // Strips `seen`, so that only the clock knows what was replaced.
      clean(by_pages);
    }
    EXPECT_EQ(by_deltas.read("k").siblings, expected);
    EXPECT_EQ(by_pages.sink.stored("k"), by_deltas.sink.stored("k"));
  } while (std::next_permutation(order.begin(), order.end()));
}

TEST(SiblingAmendment, DoesNotReviveAKeyThatIsPurged) {
  test_replica a(siblings, 1), b(siblings, 2);
  b.apply(a.give("k", "v", noon), "k");
  auto context = b.read("k").seen;
  b.give("k", std::nullopt, noon + 1, &context);
  clean(b);
  ASSERT_TRUE(b.sink.objects.empty());
  EXPECT_EQ(standing_at(b, read_of(a)), standing::replaced);
  b.sink.due_entries.clear();
  EXPECT_TRUE(b.apply(amend(a, read_of(a), 0, noon + 2), "k"));
  EXPECT_EQ(b.values("k"), values{});
  EXPECT_EQ(b.node.digest(b.sink.stored("k")), 0U);
  EXPECT_EQ(b.sink.due_entries.count({0, "k"}), 1U);
  clean(b);
  EXPECT_TRUE(b.sink.objects.empty());
}

TEST(SiblingAmendment, BringsAValueThatAWriteWithItsContextReplaces) {
  test_replica a(siblings, 1), b(siblings, 2);
  auto value = a.give("k", "v", noon);
  b.apply(amend(a, read_of(a), noon_ms + 9000, noon + 1), "k");
  EXPECT_EQ(b.values("k"), values{"v"});
  auto context = b.read("k").seen;
  b.give("k", "next", noon + 2, &context);
  clean(b);
  b.apply(value, "k");
  EXPECT_EQ(b.values("k"), values{"next"});
}

TEST(SiblingAmendment, KeepsTheSizeOfTheObjectAndChangesItsDigest) {
  test_replica a(siblings, 1);
  a.give("k", "v", noon);
  amend(a, read_of(a), noon_ms + 1, noon + 1);
  auto first = std::string{a.sink.stored("k")};
  for (uint64_t i = 2; i < 100; ++i)
    amend(a, read_of(a), noon_ms + i, noon + i);
  EXPECT_EQ(a.sink.stored("k").size(), first.size());
  EXPECT_NE(a.node.digest(a.sink.stored("k")), a.node.digest(first));
  EXPECT_EQ(newest_time(a.sink.stored("k")), noon + 99);
}

TEST(SiblingAmendment, IsRemovedOnlyBehindTheHorizon) {
  test_replica a(siblings, 1);
  a.give("k", "v", noon);
  amend(a, read_of(a), noon_ms + 5, noon + 1);
  clean(a, noon, noon_ms + 5);
  EXPECT_EQ(a.values("k"), values{"v"});
  clean(a, noon + 1, noon_ms + 5);
  EXPECT_TRUE(a.sink.objects.empty());
}

TEST(SiblingAmendment, HasOneEncodingAndIsCheckedAsADelta) {
  const siblings_object x{
      {{{1, 1}, 5, 7, "v", {9, {2, 1}}}, {{1, 2}, 6, 0, "w"}}, {}, {}, {{{3, 1}, 4, 0, "u", {9, {2, 1}}}}};
  auto bytes = encode_siblings(x);
  EXPECT_EQ(decode_siblings(bytes), x);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(decode_siblings(bytes.substr(0, size))) << size;
  EXPECT_FALSE(decode_siblings(std::string{"\x22\0\0\0", 4})) << "the new tag without an amendment";
  test_replica b(siblings, 4);
  auto delta = encode_siblings(siblings_object{{x.siblings[0]}, {}});
  EXPECT_TRUE(b.node.accepts({2, 1}, delta));
  EXPECT_FALSE(b.node.accepts({1, 1}, delta));
  EXPECT_FALSE(b.node.accepts({2, 1}, bytes));
}

} // namespace
} // namespace crema::protocol::amendments_test
