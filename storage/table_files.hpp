// Reads of RocksDB's files that succeed only if the operating system has the bytes in its cache. RocksDB itself can
// refuse to read anything but its own block cache, which would send most reads to another thread for nothing.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/options.h>

namespace crema::storage {

/// The default environment, with files that honour without_waiting(). It lives as long as the process.
rocksdb::Env* table_file_environment();

/// RocksDB passes `io_timeout` to each read of a file, where any value means that the read must not wait.
inline rocksdb::ReadOptions without_waiting(rocksdb::ReadOptions options) {
  options.io_timeout = std::chrono::microseconds{1};
  return options;
}

/// True if a read with these options ended because it would have had to wait for the disk.
inline bool would_wait(const rocksdb::ReadOptions& options, const rocksdb::Status& result) {
  return options.io_timeout.count() > 0 && result.IsTimedOut();
}

} // namespace crema::storage
