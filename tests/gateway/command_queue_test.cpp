#include "gateway/client/pending.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::command_queue_test {
namespace {

TEST(CommandQueue, KeepsNoMemoryOfRepliesThatHaveLeft) {
  command_queue queue;
  for (int i = 0; i < 10; ++i) {
    auto& text = queue.at(queue.push({})).text;
    ASSERT_EQ(text.capacity(), std::string().capacity());
    text.resize(100'000);
    queue.pop();
  }
}

TEST(CommandQueue, ShrinksAfterABurstAndKeepsItsOrder) {
  command_queue queue;
  for (uint64_t number = 1; number < 10'000; ++number) {
    queue.at(queue.push({})).hash = number;
    for (; number > 1000 && queue.size() > 100; queue.pop())
      ASSERT_EQ(queue.front().hash, queue.head());
  }
  EXPECT_EQ(queue.capacity(), 128U);
}

} // namespace
} // namespace crema::gateway::resp::command_queue_test
