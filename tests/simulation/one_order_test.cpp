#include "apps/simulation/checkers/one_order.hpp"

#include <gtest/gtest.h>

namespace crema::simulation {
namespace {

using std::chrono::milliseconds;

/// @param answered 0: never.
ordered_step step(int invoked, int answered, std::vector<touched_key> keys, std::string element = {}) {
  ordered_step x;
  x.invoked = milliseconds{invoked};
  if (answered != 0)
    x.answered = milliseconds{answered};
  x.keys = std::move(keys);
  x.element = std::move(element);
  return x;
}

touched_key saw(std::string key, std::string list) { return {std::move(key), false, length_of(list), std::move(list)}; }
touched_key appended(std::string key, std::string list) {
  return {std::move(key), true, length_of(list), std::move(list)};
}
touched_key perhaps(std::string key) { return {std::move(key), true, {}, {}}; }
touched_key counted(uint64_t before) { return {"n", true, before, {}}; }
touched_key count_was(uint64_t before) { return {"n", false, before, {}}; }

/// What the checker says; empty: nothing.
std::string found_in(const std::vector<ordered_step>& steps) {
  std::vector<violation> found;
  check_one_order(steps, [](size_t) { return "n1"; }, found);
  return found.empty() ? "" : found.front().what;
}

TEST(OneOrder, ExplainsWhatHappenedAtOnceInAnyOrder) {
  EXPECT_EQ(found_in({step(1, 9, {appended("a", "")}, "x"), step(2, 8, {saw("a", "")}), step(3, 7, {saw("a", "x,")}),
                      step(10, 11, {appended("a", "x,")}, "y"), step(12, 13, {saw("a", "x,y,")})}),
            "");
}

TEST(OneOrder, ARequestWithoutAnAnswerMayHappenLateOrNever) {
  EXPECT_EQ(found_in({step(1, 0, {perhaps("a")}, "x"), step(1, 0, {perhaps("a")}, "y"), step(2, 3, {saw("a", "")}),
                      step(4, 5, {saw("a", "y,")})}),
            "");
}

TEST(OneOrder, FindsAStaleRead) {
  EXPECT_NE(found_in({step(1, 2, {appended("a", "")}, "x"), step(3, 4, {saw("a", "")})}), "");
  EXPECT_NE(found_in({step(1, 2, {counted(0)}), step(3, 4, {count_was(0)})}), "");
}

TEST(OneOrder, FindsAReadThatGoesBack) {
  EXPECT_NE(found_in({step(1, 0, {perhaps("a")}, "x"), step(2, 3, {saw("a", "x,")}), step(4, 5, {saw("a", "")})}), "");
}

TEST(OneOrder, FindsALostWrite) {
  EXPECT_NE(found_in({step(1, 2, {appended("a", "")}, "x"), step(3, 4, {appended("a", "")}, "y"),
                      step(5, 6, {saw("a", "y,")})}),
            "");
  EXPECT_NE(found_in({step(1, 5, {counted(3)}), step(2, 4, {counted(3)})}), "") << "two made the same change";
}

TEST(OneOrder, FindsAWriteThatHappenedTwice) {
  EXPECT_NE(found_in({step(1, 0, {perhaps("a")}, "x"), step(2, 3, {saw("a", "x,x,")})}), "");
  EXPECT_NE(found_in({step(1, 0, {{"n", true, {}, {}}}), step(2, 3, {count_was(2)})}), "");
}

TEST(OneOrder, FindsWhatNobodyWrote) { EXPECT_NE(found_in({step(2, 3, {saw("a", "x,")})}), ""); }

TEST(OneOrder, FindsHalfATransaction) {
  EXPECT_NE(found_in({step(1, 0, {perhaps("a"), perhaps("b")}, "x"), step(2, 3, {saw("a", "x,")}),
                      step(2, 3, {saw("b", "")}), step(4, 5, {saw("b", "")})}),
            "");
  // Both are there in the end, but somebody saw one without the other.
  EXPECT_NE(found_in({step(1, 9, {appended("a", ""), appended("b", "")}, "x"),
                      step(2, 8, {saw("a", "x,"), saw("b", "")}), step(10, 11, {saw("a", "x,"), saw("b", "x,")})}),
            "");
}

TEST(OneOrder, FindsKeysThatDisagreeOnTheOrder) {
  // Each key alone is in order: two readers saw the two writes in different orders.
  EXPECT_NE(found_in({step(1, 9, {appended("a", "")}, "x"), step(1, 9, {appended("b", "")}, "y"),
                      step(2, 8, {saw("a", "x,"), saw("b", "")}), step(2, 8, {saw("a", ""), saw("b", "y,")})}),
            "");
}

TEST(OneOrder, FindsTwoHistoriesOfOneKey) {
  EXPECT_NE(found_in({step(1, 0, {perhaps("a")}, "x"), step(1, 0, {perhaps("a")}, "y"), step(2, 3, {saw("a", "x,")}),
                      step(2, 3, {saw("a", "y,")})}),
            "");
}

TEST(OneOrder, WantsAnAnswerOfWhatMustSucceed) {
  auto x = step(1, 0, {saw("a", "")});
  x.must_succeed = true;
  EXPECT_NE(found_in({x}), "");
}

} // namespace
} // namespace crema::simulation
