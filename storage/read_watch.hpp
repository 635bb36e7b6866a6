// Collects read errors where they arise, below RocksDB, which loses some of them and calls others corruption.
//
// RocksDB before 8.7 drops the error of an iterator that enters the next file of a level or steps over a deleted range.
// The iterator goes on without that level, so it skips keys and returns overwritten values.
#pragma once

#include <rocksdb/status.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#define CREMA_ROCKSDB_VERSION (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR)
#if CREMA_ROCKSDB_VERSION >= 801 && CREMA_ROCKSDB_VERSION < 807
#error "RocksDB 8.1 to 8.6 can drop keys in a compaction after a read error. Use an older or a newer version."
#endif

namespace crema::storage {

/// Covers this thread's calls into RocksDB while it lives. The innermost watch counts.
class read_watch {
public:
  enum class call {
    other,
    new_iterator,
    iterator_step, ///< It reads table files one block at a time.
  };

  /// @param fault receives the first error.
  explicit read_watch(rocksdb::Status& fault, call covered = call::other)
      : outer_(std::exchange(innermost_, this)), fault_(fault), call_(covered) {}
  ~read_watch() { innermost_ = outer_; }
  read_watch(const read_watch&) = delete;
  read_watch& operator=(const read_watch&) = delete;

  static void report(const rocksdb::Status& outcome) {
    if (!outcome.ok() && innermost_ != nullptr && innermost_->fault_.ok())
      innermost_->fault_ = outcome;
  }
  static void report_offset(uint64_t offset) {
    if (innermost_ != nullptr)
      innermost_->lowest_offset_ = std::min(innermost_->lowest_offset_, offset);
  }
  /// The lowest offset at which a file was read.
  uint64_t lowest_offset() const { return lowest_offset_; }
  static rocksdb::Status fault() { return innermost_ != nullptr ? innermost_->fault_ : rocksdb::Status{}; }
  static bool verifies_blocks() { return CREMA_ROCKSDB_VERSION < 807 && covers(call::iterator_step); }
  /// True if a table file that cannot be opened must fail in the table factory and not earlier (table_check.cpp).
  static bool defers_open_errors() { return CREMA_ROCKSDB_VERSION < 906 && covers(call::new_iterator); }

private:
  static bool covers(call x) { return innermost_ != nullptr && innermost_->call_ == x; }

  static inline thread_local read_watch* innermost_ = nullptr;
  read_watch* outer_;
  rocksdb::Status& fault_;
  call call_;
  uint64_t lowest_offset_ = UINT64_MAX;
};

/// Calls `read`, and returns the first error below RocksDB or else RocksDB's own status.
template <class Read>
rocksdb::Status watched(Read read) {
  rocksdb::Status fault;
  read_watch watch{fault};
  auto outcome = read();
  return fault.ok() ? outcome : fault;
}

} // namespace crema::storage
