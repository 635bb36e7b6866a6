// Runs all syncs of a store, one at a time. A sync covers what was written when it began, and releases every caller
// whose writes it covers, whoever asked for it.
//
// Invariant: a caller waits for the running sync and at most one more.
#pragma once

#include "config/worker_pool.hpp"
#include "storage/store.hpp"

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <vector>

namespace crema::storage {

/// Thread-safe.
class sync_queue {
public:
  using done_fn = std::function<void(status)>;

  /// @param written as store::written(). All that it counts now is on disk.
  /// @param sync puts the writes up to its argument on disk. Once it has failed, it must keep failing.
  sync_queue(std::function<uint64_t()> written, std::function<status(uint64_t)> sync);
  /// Finishes the requested syncs.
  ~sync_queue();
  sync_queue(const sync_queue&) = delete;
  sync_queue& operator=(const sync_queue&) = delete;

  /// Waits until the writes so far are on disk. If no sync is running, the caller's thread does the work.
  status sync();
  /// Returns at once. `done` may be empty. It is called from any thread, and must not wait for a sync.
  void sync_later(done_fn done);

private:
  struct waiter {
    uint64_t position;
    done_fn done;
  };
  /// @returns true if the caller has to run the next sync.
  bool enqueue(done_fn done);
  void run();

  std::function<uint64_t()> written_;
  std::function<status(uint64_t)> sync_;
  std::mutex mutex_;
  std::condition_variable ended_;
  std::vector<waiter> waiters_;
  uint64_t synced_, wanted_ = 0;
  bool is_running_ = false;
  config::worker_pool thread_{"crema-sync"}; ///< Last, because it uses the other members.
};

} // namespace crema::storage
