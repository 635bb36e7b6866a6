// A disk serves several reads at a time almost as fast as one, but RocksDB makes them one after the other. So reads are
// shared among threads while they wait for the disk. Those that the kernel's cache serves stay on the caller's thread.
#pragma once

#include "storage/worker_thread.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <functional>

namespace crema::storage {

/// Thread-safe.
class side_by_side {
public:
  using read_fn = std::function<void(size_t from, size_t to)>;

  /// Calls `read` for parts that make up [0, count), and returns when all are done.
  void run(size_t count, const read_fn& read);

private:
  static constexpr size_t reads_per_wait_max = 4; ///< With more, hand-overs between threads cost more than they save.

  std::atomic<bool> waited_{false}; ///< The last reads did, for the disk.
  std::array<worker_thread, 7> helpers_;
};

} // namespace crema::storage
