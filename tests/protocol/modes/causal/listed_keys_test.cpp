#include "protocol/modes/causal/listed_keys.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::causal::listed_keys_test {
namespace {

TEST(ListedKeys, GetWhatTheFirstPassHasMissedAndNothingLater) {
  listed_keys x;
  x.take("draft", 5, true);
  x.take("answer", 20, true);
  ASSERT_FALSE(x.end_pass());
  x.take("question", 10, true);
  x.take("draft", 15, false);
  x.take("answer", 40, false);
  x.take("next answer", 30, true);
  ASSERT_FALSE(x.end_pass());
  x.take("question", 10, true);
  x.take("answer", 40, false);
  x.take("yet another", 50, true);
  ASSERT_TRUE(x.end_pass());
  EXPECT_EQ(x.keys(), (std::vector<std::string>{"answer", "question"}));
}

TEST(ListedKeys, AskForHiddenKeysOnceAKeyIsMissing) {
  listed_keys x;
  x.take("draft", 5, true);
  x.take_time(20);
  ASSERT_FALSE(x.end_pass());
  EXPECT_FALSE(x.needs_hidden_keys());
  ASSERT_FALSE(x.end_pass());
  EXPECT_TRUE(x.needs_hidden_keys());
  x.take("draft", 15, false);
  ASSERT_FALSE(x.end_pass());
  ASSERT_TRUE(x.end_pass());
  EXPECT_TRUE(x.keys().empty());
}

TEST(ListedKeys, ComeToAnEndBehindAWriteFromTheFuture) {
  listed_keys x;
  x.take("far ahead", UINT64_MAX, true);
  timestamp time = 1;
  for (; !x.end_pass() && time < 100; ++time)
    x.take("k", time, true);
  EXPECT_LT(time, 100U);
}

} // namespace
} // namespace crema::protocol::causal::listed_keys_test
