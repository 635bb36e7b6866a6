#include "protocol/data/past.hpp"

#include "protocol/data/object.hpp"
#include "protocol/data/vnode.hpp"
#include "tests/protocol/memory_sink.hpp"

#include <gtest/gtest.h>
#include <xxhash.h>

namespace crema::protocol::past_test {
namespace {

constexpr vnode_id here{7, 3}, there{7, 9};

past of(std::initializer_list<std::pair<const char*, uint64_t>> writes) {
  past result;
  for (const auto& [key, counter] : writes)
    result.add(here, key, {5, counter}, counter * 10);
  return result;
}

dot_clock dots(std::initializer_list<uint64_t> counters) {
  dot_clock result;
  for (auto counter : counters)
    result.add(dot{5, counter});
  return result;
}

TEST(Past, NamesTheWritesOfAKeyAlone) {
  auto x = of({{"question", 1}, {"answer", 2}, {"question", 4}});
  EXPECT_EQ(x.of_key(here, "question"), dots({1, 4}));
  EXPECT_EQ(x.of_key(here, "answer"), dots({2}));
  EXPECT_TRUE(x.of_key(here, "other").empty());
  EXPECT_TRUE(x.of_key(there, "question").empty());
  EXPECT_EQ(x.newest(), 40U);
}

TEST(Past, ForgetsWhatAllOwnersHave) {
  auto x = of({{"a", 1}, {"b", 2}, {"c", 3}});
  x.forget(10);
  EXPECT_TRUE(x.of_key(here, "a").empty());
  auto known = dots({3});
  x.forget(0, [&known](vnode_id vnode) { return vnode == here ? &known : nullptr; });
  EXPECT_TRUE(x.of_key(here, "c").empty());
  EXPECT_EQ(x.of_key(here, "b"), dots({2}));
  x.forget(20);
  EXPECT_TRUE(x.empty());
  EXPECT_EQ(x.encode(), "");
}

TEST(Past, OfManyWritesKeepsTheDotsWithoutTheirKeys) {
  past x;
  constexpr uint64_t count = 48;
  for (uint64_t i = 1; i <= count; ++i)
    x.add(here, "k" + std::to_string(i), {5, 2 * i}, i);
  x.add(there, "k", {5, 1}, 1);
  EXPECT_TRUE(x.of_key(here, "other").empty()) << "not while there is room";
  x.shrink(380);
  for (uint64_t i = 1; i <= count; ++i)
    EXPECT_TRUE(x.of_key(here, "k" + std::to_string(i)).contains({5, 2 * i})) << "it may wait for more, never for less";
  EXPECT_TRUE(x.exactly_of_key(here, "k1").empty());
  EXPECT_TRUE(x.of_key(here, "other").empty());
  EXPECT_EQ(x.exactly_of_key(there, "k"), dots({1})) << "only where it has to";
  EXPECT_EQ(x.newest(), count);
  x.forget(count);
  EXPECT_TRUE(x.empty());
}

TEST(Past, GetsSmallerByWaitingForMore) {
  past x;
  for (partition_id p = 0; p < 8; ++p)
    for (uint64_t i = 1; i <= 300; ++i)
      x.add({7, p}, "k" + std::to_string(i), {5, 3 * i}, i);
  EXPECT_GT(x.encode().size(), 1000U);
  x.shrink(1000);
  EXPECT_LE(x.encode().size(), 1000U);
  EXPECT_TRUE(x.of_key({7, 2}, "k17").contains({5, 51}));
}

TEST(Past, OfEveryPartitionAndThreeNodesFitsIntoAToken) {
  past x;
  for (uint64_t i = 1; i <= 30'000; ++i)
    x.add({7, static_cast<partition_id>(i % 256)}, "k" + std::to_string(i), {~(i % 3), 1 + i / 300},
          (1ULL << 60) + (i << 20));
  x.shrink(3000);
  EXPECT_LE(x.encode().size(), 3000U);
  EXPECT_EQ(past::decode(x.encode()), x);
  EXPECT_EQ(newest_of_past(x.encode()), x.newest());
}

TEST(Past, WhateverBytesAreTakenAreThoseOfAPast) {
  auto x = of({{"a", 1}, {"b", 200}, {"c", 202}});
  x.shrink(0);
  x.add(there, "d", {6, 1}, 99);
  for (size_t at = 0; at < x.encode().size(); ++at)
    for (int value = 0; value < 256; ++value) {
      auto bytes = x.encode();
      bytes[at] = static_cast<char>(value);
      auto decoded = past::decode(bytes);
      ASSERT_EQ(past::is_valid(bytes), decoded.has_value());
      if (decoded) {
        EXPECT_EQ(past::decode(decoded->encode()), decoded);
        EXPECT_EQ(newest_of_past(bytes), decoded->newest());
      }
    }
}

TEST(Past, JoinsAndComesBackFromItsBytes) {
  auto x = of({{"a", 1}, {"b", 2}});
  auto y = of({{"b", 2}, {"c", 3}});
  y.add(there, "d", {6, 1}, 99);
  auto both = x;
  both.join(y);
  EXPECT_EQ(both.of_key(here, "a"), dots({1}));
  EXPECT_EQ(both.of_key(here, "c"), dots({3}));
  EXPECT_TRUE(both.of_key(there, "d").contains({6, 1}));
  EXPECT_EQ(join_pasts(x.encode(), y.encode()), both.encode());
  EXPECT_EQ(past::decode(both.encode()), both);
  for (size_t size = 1; size < both.encode().size(); ++size)
    EXPECT_FALSE(past::decode(both.encode().substr(0, size))) << size;
  EXPECT_FALSE(past::decode(both.encode() + "x"));
}

TEST(Past, AbsorbsBytesAndNamesThePartitionsThatChanged) {
  auto x = of({{"a", 1}});
  auto more = x;
  more.add(there, "d", {6, 1}, 99);
  std::vector<vnode_id> changed;
  x.absorb(more.encode() + "x", &changed);
  EXPECT_EQ(x, of({{"a", 1}})) << "malformed bytes change nothing";
  x.absorb(more.encode(), &changed);
  EXPECT_EQ(x, more);
  EXPECT_EQ(changed, std::vector<vnode_id>{there});
}

TEST(Past, AnExcerptNamesTheWritesThatARegisterHasNotOverwritten) {
  auto x = of({{"k", 1}, {"other", 9}, {"k", 3}}).excerpt(here, "k");
  auto stored = [](timestamp time, dot id) { return encode_lww({time, id, 0, false, "v"}); };
  EXPECT_EQ(x.not_replaced_by(""), dots({1, 3}));
  EXPECT_EQ(x.not_replaced_by(stored(20, {6, 1})), dots({3}));
  EXPECT_EQ(x.not_replaced_by(stored(30, {4, 1})), dots({3})) << "the dot decides a tie";
  EXPECT_EQ(x.not_replaced_by(stored(30, {6, 1})), dots({}));
  x.shrink(0);
  EXPECT_FALSE(x.not_replaced_by(stored(30, {6, 1})).empty()) << "only the newest time is still known";
  EXPECT_EQ(x.not_replaced_by(stored(31, {4, 1})), dots({}));
}

TEST(Past, AnExcerptNamesTheWritesThatSiblingsHaveNotReplaced) {
  siblings_object stored{{{{6, 1}, 99, 0, "v"}}, dots({1})};
  EXPECT_EQ(of({{"k", 1}, {"k", 3}}).not_replaced_by(encode_siblings(stored)), dots({3}))
      << "a later time is not enough";
}

TEST(Past, DropsOverwrittenWrites) {
  past x;
  for (uint64_t i = 1; i <= 100; ++i)
    x.add_with_check(here, i % 2 == 0 ? "even" : "odd", {5, i}, i);
  x.add(here, "siblings", {5, 101}, 101);
  x.add(here, "siblings", {5, 102}, 102);
  x = past::decode(x.encode()).value();
  x.drop_overwritten();
  EXPECT_EQ(x.of_partition(here), dots({99, 100, 101, 102}));
  EXPECT_EQ(x.of_key(here, "odd"), dots({99}));
}

TEST(Past, KeepsTheWritesOfTwoKeysWithOneMark) {
  std::map<uint32_t, std::string> by_mark;
  std::string first, second;
  for (int i = 0; first.empty(); ++i) {
    second = std::to_string(i);
    first = std::exchange(by_mark[static_cast<uint32_t>(XXH3_64bits(second.data(), second.size()))], second);
  }
  past x;
  x.add_with_check(here, first, {5, 1}, 10);
  x.add_with_check(here, second, {5, 2}, 20);
  x.drop_overwritten();
  EXPECT_EQ(x.of_key(here, first), dots({1, 2}));
}

TEST(Past, TravelsWithTheValueAndLeavesItWhenItIsSettled) {
  for (auto rule : {conflict_rule::lww, conflict_rule::siblings}) {
    test_replica a(rule, 1);
    auto seen = of({{"question", 4}}).encode(); // Its time is 40.
    auto write = a.node.give({"answer", false, "42", 0, nullptr, seen, true}, 50, a.sink);
    test_replica b(rule, 2);
    ASSERT_TRUE(b.apply(write, "answer"));
    auto stored = std::string{b.sink.stored("answer")};
    EXPECT_EQ(past_of(stored), seen);
    EXPECT_EQ(b.sink.due_entries.count({40, "answer"}), 1U);
    auto early = b.node.clean(stored, 40, 0, 0, 39);
    EXPECT_TRUE(early.past_stays);
    EXPECT_FALSE(early.settled || early.erase);
    auto late = b.node.clean(stored, 40, 0, 0, 40);
    ASSERT_TRUE(late.replace);
    EXPECT_TRUE(late.settled);
    EXPECT_EQ(past_of(*late.replace), "");
    EXPECT_EQ(*late.replace, without_past(stored));
    EXPECT_EQ(b.node.digest(*late.replace), b.node.digest(stored)) << "owners drop it each at its own pace";
  }
}

TEST(Past, OfNothingNamesTheRemove) {
  test_replica a(conflict_rule::siblings, 1);
  auto value = a.node.give({"k", false, "v", 0, nullptr, {}, true}, 5, a.sink);
  dot_clock seen;
  seen.add(value.id);
  auto remove = a.node.give({"k", true, {}, 0, &seen, {}, true}, 6, a.sink);
  auto left = past::decode(past_of(a.sink.stored("k")));
  ASSERT_TRUE(left);
  EXPECT_TRUE(left->of_key({1, 2}, "k").contains(remove.id)) << "who finds nothing is to find nothing elsewhere";
  EXPECT_FALSE(a.node.clean(a.sink.stored("k"), 0, 0, 0, 5).erase);
  EXPECT_TRUE(a.node.clean(a.sink.stored("k"), 0, 0, 0, 6).erase);
}

} // namespace
} // namespace crema::protocol::past_test
