#include "gateway/context/script_cache.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::script_cache_test {

TEST(ScriptCache, EvalTrafficEvictsNoLoadedScriptAndNoneInUse) {
  script_cache cache{10'000};
  ASSERT_TRUE(cache.load("loaded", 1));
  cache.add("cold");
  for (int i = 0; i < 1000; ++i) {
    cache.add("hot");
    cache.add("return " + std::to_string(i));
    ASSERT_TRUE(cache.find(sha1_of("hot")));
  }
  EXPECT_TRUE(cache.find(sha1_of("loaded")));
  EXPECT_FALSE(cache.find(sha1_of("cold")));
}

TEST(ScriptCache, TheLaterOfALoadAndAFlushWinsInAnyOrder) {
  script_cache a, b;
  auto early = a.load("early", 10).value();
  auto flush = b.flush(20);
  auto late = a.load("late", 30).value();
  EXPECT_TRUE(a.learn(flush));
  EXPECT_TRUE(b.learn(late));
  EXPECT_FALSE(b.learn(early));
  EXPECT_FALSE(b.learn(late)) << "it is not passed on twice";
  for (auto* cache : {&a, &b}) {
    EXPECT_FALSE(cache->find(sha1_of("early")));
    EXPECT_TRUE(cache->find(sha1_of("late")));
    EXPECT_EQ(cache->all().size(), 1U);
  }
}

} // namespace crema::gateway::resp::script_cache_test
