#include "protocol/modes/causal/request_past.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::causal::request_past_test {

constexpr vnode_id here{1, 2};
constexpr dot question{7, 1}, answer{7, 2};

std::string past_with(std::string_view key, const dot& id, timestamp time) {
  past x;
  x.add(here, key, id, time);
  return x.encode();
}

/// The value of "answer", whose writer had seen the value of "question".
std::string stored_answer() { return encode_lww({20, answer, 0, false, "v", past_with("question", question, 10)}); }

bool names(const std::string& encoded, std::string_view key, const dot& id) {
  return past::decode(encoded).value_or(past{}).of_key(here, key).contains(id);
}

TEST(RequestPast, AReadPassesOnTheDependenciesAndOnlyAFreshVersion) {
  for (auto is_fresh : {false, true}) {
    request_past x{true, 5, {}, {}};
    EXPECT_EQ(x.on_read(here, "answer", stored_answer(), is_fresh, false), std::pair(timestamp{20}, false));
    EXPECT_EQ(x.latest(), 20U);
    auto [read, shown] = x.take_for_reply({});
    EXPECT_TRUE(names(read, "question", question));
    EXPECT_EQ(names(shown, "answer", answer), is_fresh);
  }
}

TEST(RequestPast, AWriteStoresWhatItHasReadUnlessTheKeyIsConvergent) {
  for (auto is_convergent : {false, true}) {
    request_past x{false, 5, past_with("own", {8, 1}, 5), {}};
    x.on_read(here, "answer", stored_answer(), true, is_convergent);
    auto stored = x.to_store(is_convergent, [](past&) {});
    EXPECT_TRUE(names(stored, "own", {8, 1}));
    EXPECT_EQ(names(stored, "question", question), !is_convergent);
    EXPECT_EQ(names(stored, "answer", answer), !is_convergent);
  }
}

TEST(RequestPast, TheSoleSourceEndsWithAnAnswerFromAnotherReplica) {
  request_past x{true, 0, {}, {}};
  x.on_source(7);
  x.on_source(7);
  EXPECT_EQ(x.marks().sole_source, 7U);
  x.on_source(8);
  x.on_source(7);
  EXPECT_EQ(x.marks().sole_source, 0U);
}

TEST(RequestPast, AWriteMayReplaceSiblingsThatItsSessionKnowsByKey) {
  request_past x{false, 20, {}, past_with("answer", answer, 20)};
  EXPECT_TRUE(x.waive_wanted(here, "answer", conflict_rule::siblings).value_or(dot_clock{}).contains(answer));
  EXPECT_TRUE(x.wanted().empty());
}

TEST(RequestPast, OnlyALastWriteWinsWriteMayPassOverWritesOfUnknownKeys) {
  past shrunk;
  shrunk.add(here, "answer", answer, 20);
  shrunk.shrink(0);
  request_past x{false, 20, {}, shrunk.encode()};
  EXPECT_FALSE(x.waive_wanted(here, "answer", conflict_rule::siblings));
  EXPECT_FALSE(x.wanted().empty());
  EXPECT_TRUE(x.waive_wanted(here, "answer", conflict_rule::lww));
}

TEST(RequestPast, TheReplyNamesAWriteThatSomeOwnerMayLack) {
  request_past x{false, 0, {}, {}};
  x.on_unsettled_write(here, "answer", answer, 20, true);
  auto [read, shown] = x.take_for_reply({3, 0});
  EXPECT_TRUE(read.empty());
  EXPECT_TRUE(names(shown, "answer", answer));
  EXPECT_EQ(past::decode(shown).value_or(past{}).marks().vacating, 3U);
}

} // namespace crema::protocol::causal::request_past_test
