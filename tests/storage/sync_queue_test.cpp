#include "storage/sync_queue.hpp"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <future>
#include <string>
#include <vector>

namespace crema::storage::testing::sync_queue_test {

namespace {

/// A disk whose syncs end when the test says so.
class SyncQueue : public ::testing::Test {
protected:
  /// @returns the last write that this sync covers.
  uint64_t await_sync(size_t number) { return begun_.at(number).get_future().get(); }
  void end_sync(size_t number, std::string error = "") { ends_.at(number).set_value({std::move(error)}); }
  std::future<status> wait_for_disk() {
    auto outcome = std::make_shared<std::promise<status>>();
    queue_.sync_later([outcome](status x) { outcome->set_value(std::move(x)); });
    return outcome->get_future();
  }
  static bool is_released(const std::future<status>& x) {
    return x.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
  }

  std::atomic<uint64_t> written_{0};
  std::atomic<size_t> syncs_{0};
  std::array<std::promise<uint64_t>, 2> begun_;
  std::array<std::promise<status>, 2> ends_;
  sync_queue queue_{[this] { return written_.load(); },
                    [this](uint64_t upto) {
                      auto number = syncs_++;
                      begun_.at(number).set_value(upto);
                      return ends_.at(number).get_future().get();
                    }};
};

TEST_F(SyncQueue, LeavesTheDiskAloneWhileNothingIsWritten) {
  EXPECT_EQ(queue_.sync().error, "");
  EXPECT_EQ(wait_for_disk().get().error, "");
  EXPECT_EQ(syncs_, 0U);
}

TEST_F(SyncQueue, ABackgroundSyncReleasesTheWritesThatItCoversAndNoOthers) {
  ++written_;
  queue_.sync_later({});
  EXPECT_EQ(await_sync(0), 1U);
  auto covered = wait_for_disk();
  ++written_;
  auto later = wait_for_disk();
  EXPECT_FALSE(is_released(covered));
  end_sync(0);
  EXPECT_EQ(covered.get().error, "");
  EXPECT_EQ(await_sync(1), 2U);
  EXPECT_FALSE(is_released(later));
  end_sync(1);
  EXPECT_EQ(later.get().error, "");
}

TEST_F(SyncQueue, AllWhoAskDuringOneSyncShareTheNext) {
  ++written_;
  auto blocking = std::async(std::launch::async, [this] { return queue_.sync(); });
  await_sync(0);
  std::vector<std::future<status>> waiters;
  for (int i = 0; i < 10; ++i) {
    ++written_;
    queue_.sync_later({});
    waiters.push_back(wait_for_disk());
  }
  end_sync(0);
  EXPECT_EQ(blocking.get().error, "") << "its thread does not run the syncs of others";
  EXPECT_EQ(await_sync(1), 11U);
  end_sync(1);
  for (auto& x : waiters)
    EXPECT_EQ(x.get().error, "");
  EXPECT_EQ(syncs_, 2U);
}

TEST_F(SyncQueue, AFailedSyncCoversNothing) {
  ++written_;
  auto first = wait_for_disk();
  end_sync(0, "broken");
  EXPECT_EQ(first.get().error, "broken");
  end_sync(1, "still broken");
  EXPECT_EQ(queue_.sync().error, "still broken");
}

} // namespace

} // namespace crema::storage::testing::sync_queue_test
