#include "protocol/modes/causal/session.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::causal::session_test {
namespace {

session with_a_write() {
  past seen;
  seen.add({3, 1}, "k", {9, 4}, 70);
  session result;
  result.take(80, seen.encode());
  return result;
}

TEST(Session, IsCarriedByItsToken) {
  auto before = with_a_write();
  std::string why;
  auto after = session::resume({"shop"}, before.token({"shop"}), why);
  ASSERT_TRUE(after) << why;
  EXPECT_EQ(after->latest(), 80U);
  EXPECT_TRUE(after->seen().of_key({3, 1}, "k").contains({9, 4}));
  EXPECT_FALSE(session{}.token({"shop"}).empty());
}

TEST(Session, ComparesFoundingsOnlyWhereBothAreKnown) {
  std::string why;
  auto takes = [&why](uint64_t made_with, uint64_t taken_with) {
    return session::resume({"shop", 7, taken_with}, with_a_write().token({"shop", 7, made_with}), why).has_value();
  };
  EXPECT_TRUE(takes(1, 1));
  EXPECT_TRUE(takes(0, 1));
  EXPECT_TRUE(takes(1, 0));
  EXPECT_FALSE(takes(1, 2));
  EXPECT_EQ(why, "made by another cluster of this name, or before all its data was removed");
}

TEST(Session, RefusesTokensThatAreDamagedOrForeignByName) {
  auto token = with_a_write().token({"shop"});
  auto why_not = [](const std::string& text) {
    std::string why;
    EXPECT_FALSE(session::resume({"shop"}, text, why)) << text;
    return why;
  };
  EXPECT_EQ(why_not(with_a_write().token({"market"})), "made by another cluster");
  EXPECT_EQ(why_not(with_a_write().token({"shop", 7})), "made by another cluster") << "of the same name";
  for (size_t size = 1; size < token.size(); ++size)
    EXPECT_NE(why_not(token.substr(0, size)), "");
  token[10] = token[10] == 'A' ? 'B' : 'A';
  EXPECT_EQ(why_not(token), "checksum does not match");
  EXPECT_EQ(why_not("cx1" + token.substr(3)), "does not start with cs1");
  EXPECT_EQ(why_not(""), "it is empty");
  EXPECT_EQ(why_not("cs1!"), "not base64url without padding");
}

session with_marks(timestamp time, const session_marks& marks) {
  session result;
  result.take(time, past{marks}.encode());
  return result;
}

TEST(Session, MergesWritesSummariesTimesAndEpochs) {
  node_set present;
  present.add(node_id{1});
  past seen{{5, 0}};
  seen.add({3, 2}, "other", {8, 1}, 85);
  seen.add({3, present, 88});
  session other;
  other.take(90, seen.encode());
  for (auto [into, from] : {std::pair{with_a_write(), other}, std::pair{other, with_a_write()}}) {
    into.merge(from);
    EXPECT_EQ(into.latest(), 90U);
    EXPECT_EQ(into.seen().marks().vacating, 5U);
    EXPECT_TRUE(into.seen().of_key({3, 1}, "k").contains({9, 4}));
    EXPECT_TRUE(into.seen().of_key({3, 2}, "other").contains({8, 1}));
    EXPECT_EQ(into.seen().summaries().size(), 1U);
  }
}

TEST(Session, KeepsASoleSourceInAMergeOnlyIfBothPartsHaveSeenNoOther) {
  auto source_of = [](session into, const session& from) {
    into.merge(from);
    return into.seen().marks().sole_source;
  };
  auto at_seven = with_marks(10, {0, 7});
  EXPECT_EQ(source_of(at_seven, with_marks(20, {0, 7})), 7U);
  EXPECT_EQ(source_of(at_seven, {}), 7U);
  EXPECT_EQ(source_of({}, at_seven), 7U);
  EXPECT_EQ(source_of(at_seven, with_marks(20, {0, 8})), 0U);
  EXPECT_EQ(source_of(at_seven, with_marks(5, {})), 0U);
  EXPECT_EQ(source_of(with_marks(5, {}), at_seven), 0U);
}

TEST(Session, StaysSmall) {
  session x;
  for (uint64_t i = 1; i < 5000; ++i) {
    past seen;
    seen.add({3, static_cast<partition_id>(i % 16)}, "k" + std::to_string(i), {9, 7 * i}, i);
    x.take(i, seen.encode());
  }
  EXPECT_LE(x.token({"shop"}).size(), 2 * session::bytes_max());
  EXPECT_TRUE(x.seen().of_key({3, 5}, "k21").contains({9, 147}));
}

} // namespace
} // namespace crema::protocol::causal::session_test
