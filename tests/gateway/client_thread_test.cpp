#include "gateway/resp/client_thread.hpp"

#include "tests/support/client_loop_checks.hpp"

namespace crema::gateway::client_thread_test {

TEST(ClientThread, ServesSockets) {
  client_thread thread;
  thread.start();
  test::client_loop_checks(thread).all();
}

TEST(ClientThread, DoesAllThatWasPostedBeforeItStops) {
  client_thread thread;
  thread.start();
  int done = 0;
  for (int i = 0; i < 100; ++i)
    thread.post([&done] { ++done; });
  thread.stop();
  EXPECT_EQ(done, 100);
}

} // namespace crema::gateway::client_thread_test
