#include "config/worker_pool.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <numeric>

namespace crema::config::testing::worker_pool_test {
namespace {

/// Lets no caller pass before `count` have arrived.
class meeting {
public:
  explicit meeting(size_t count) : missing_(count) {}
  void attend() {
    std::unique_lock lock{mutex_};
    missing_ -= missing_ > 0 ? 1 : 0;
    changed_.notify_all();
    EXPECT_TRUE(changed_.wait_for(lock, std::chrono::minutes{1}, [this] { return missing_ == 0; }));
  }

private:
  std::mutex mutex_;
  std::condition_variable changed_;
  size_t missing_;
};

TEST(WorkerPool, WithOneThreadFinishesAllJobsInTheirOrder) {
  std::vector<int> done, expected(1000);
  std::iota(expected.begin(), expected.end(), 0);
  {
    worker_pool pool{"test"};
    for (auto i : expected)
      pool.add([&done, i] { done.push_back(i); });
  }
  EXPECT_EQ(done, expected);
}

TEST(WorkerPool, RefusesJobsBeyondTheLimitAndAfterItHasStopped) {
  meeting begun{2}, released{2};
  worker_pool pool{"test", worker_pool::on_demand{}};
  EXPECT_TRUE(pool.later([&] {
    begun.attend();
    released.attend();
  }));
  begun.attend();
  EXPECT_TRUE(pool.add([] {}, 1));
  EXPECT_FALSE(pool.add([] {}, 1));
  released.attend();
  pool.stop();
  pool.stop();
  EXPECT_FALSE(pool.later([] {}));
  EXPECT_EQ(pool.waiting(), 0U);
}

TEST(WorkerPool, RunsAsManyJobsAtATimeAsItMayHaveThreads) {
  meeting all{8};
  std::atomic<int> running{0}, most{0};
  {
    worker_pool pool{"test", 8};
    for (int i = 0; i < 100; ++i)
      pool.add([&] {
        if (auto now = ++running; now > most)
          most = now;
        all.attend();
        --running;
      });
  }
  EXPECT_LE(most, 8);
}

TEST(WorkerPool, SharesTheCallsOfOneCallerAmongItsThreads) {
  worker_pool pool{"test", 8};
  meeting all{8};
  std::vector<int> calls(50);
  pool.run_all(calls.size(), [&](size_t i) {
    all.attend();
    ++calls[i];
  });
  EXPECT_EQ(calls, std::vector<int>(50, 1));
}

TEST(WorkerPool, ServesSeveralCallersAtATime) {
  worker_pool pool{"test", 4};
  auto call_often = [&pool] {
    for (size_t count = 0; count < 200; ++count) {
      std::vector<int> calls(count);
      pool.run_all(count, [&calls](size_t i) { ++calls[i]; });
      EXPECT_EQ(calls, std::vector<int>(count, 1));
    }
  };
  std::thread other{call_often};
  call_often();
  other.join();
}

} // namespace
} // namespace crema::config::testing::worker_pool_test
