// Does syncs in the background. Requests that come while one is running share the next one.
#pragma once

#include "storage/worker_pool.hpp"

#include <atomic>
#include <functional>
#include <utility>

namespace crema::storage {

/// Thread-safe. The destructor finishes a requested sync.
class sync_thread {
public:
  explicit sync_thread(std::function<void()> sync) : sync_(std::move(sync)) {}

  void request() {
    if (is_requested_.exchange(true))
      return;
    thread_.add([this] {
      is_requested_.exchange(false); // Unlike a store, this makes the writes of all requesters visible to the sync.
      sync_();
    });
  }

private:
  std::function<void()> sync_;
  std::atomic<bool> is_requested_{false}; ///< A sync is queued and has not begun.
  worker_pool thread_{"crema-sync"};      ///< Last, because it uses the other members.
};

} // namespace crema::storage
