// Reads of RocksDB's files that succeed only if the operating system has the bytes in its cache. RocksDB itself can
// refuse to read anything but its own block cache, which would send most reads to another thread for nothing.
#pragma once

#include "storage/files.hpp"

#include <rocksdb/env.h>

#include <cstdint>
#include <memory>
#include <optional>

namespace crema::storage {

/// The default environment, with files that honour a read_scope and report errors to the read_watch. It lives as long
/// as the process.
rocksdb::Env* table_file_environment();

/// A small range of a file that was not in the operating system's cache.
struct missed_block {
  static constexpr size_t bytes_max = 16 << 10;

  /// Asks the operating system to read the range, and does not wait for that.
  void request() const;
  /// Returns when the range is cached, or cannot be read. The next read of RocksDB reports any error.
  void await() const;

  std::shared_ptr<const descriptor> file; ///< RocksDB may close the file meanwhile.
  uint64_t offset = 0;
  size_t size = 0;
};

/// Decides whether this thread's reads of table and blob files may wait for the disk. The innermost scope counts, and
/// without one they may. RocksDB's own `io_timeout` would not do, because it does not reach blob files.
class read_scope {
public:
  /// @param bytes_max a larger read fails like one that would have had to wait.
  explicit read_scope(bool may_wait, size_t bytes_max = SIZE_MAX);
  ~read_scope();
  read_scope(const read_scope&) = delete;
  read_scope& operator=(const read_scope&) = delete;

  /// True if a read failed because it would have had to wait. RocksDB can report that as any error.
  bool gave_up() const { return gave_up_; }
  /// The block that it would have waited for. Nothing if that is large, or if the file system cannot tell what is
  /// cached.
  std::optional<missed_block>& missed() { return missed_; }

private:
  friend class table_file;
  read_scope* outer_;
  size_t bytes_max_;
  bool may_wait_, gave_up_ = false;
  std::optional<missed_block> missed_;
};

} // namespace crema::storage
