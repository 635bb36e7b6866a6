// Keeps RocksDB from failing on a disk without any space. A write that finds none releases the ballast and is repeated.
// If that does not help, a compaction is abandoned, which frees its output, and any other write waits for space.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace crema::storage {

class write_guard final : public rocksdb::EventListener {
public:
  explicit write_guard(std::string database);

  /// The environment for the database, which must also have this object as a listener.
  rocksdb::Env* environment() const { return environment_.get(); }
  /// At first no write waits, because a start must fail rather than hang.
  void let_writes_wait(bool wait) { writes_wait_ = wait; }
  bool has_waiting_writes() const { return waiting_ > 0; }
  /// The output of running compactions. Their input is deleted when they end.
  uint64_t compacting_bytes() const { return compacting_bytes_; }
  /// The output of a compaction that has ended so recently that its input may still be on the disk.
  uint64_t just_compacted_bytes() const;

  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

private:
  class file;
  class file_system;
  rocksdb::IOStatus repeat_for_space(bool of_compaction, const std::function<rocksdb::IOStatus()>& write);

  std::string database_;
  std::unique_ptr<rocksdb::Env> environment_;
  std::atomic<bool> writes_wait_{false};
  std::atomic<size_t> waiting_{0};
  std::atomic<uint64_t> compacting_bytes_{0}, compacted_bytes_{0};
  std::atomic<std::chrono::steady_clock::time_point> compacted_at_{};
};

} // namespace crema::storage
