// Measures the room on the disk of a database (protocol/link/disk_level.hpp), and keeps its ballast. It measures by
// time, for other programs, and by the bytes that the store writes, so that no writer can outrun it.
#pragma once

#include "storage/rocksdb_open.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace crema::storage {

/// The options with memtables and files that are small enough for the disk of `path`, so that the default reserve
/// holds a compaction.
rocksdb_options fitted_to_disk(rocksdb_options options, const std::string& path);

class space_watch {
public:
  static constexpr std::chrono::milliseconds interval{250};

  /// @param options as they were before fitted_to_disk(). @pre `options.tell_space` is set.
  space_watch(database& db, rocksdb_options options);
  ~space_watch();
  space_watch(const space_watch&) = delete;
  space_watch& operator=(const space_watch&) = delete;

  // All of these are thread-safe.
  void note_written(uint64_t bytes);
  protocol::disk_state measure();
  /// True if a write has to wait: the room is below its floor (protocol::room_floor), or the disk has no space and the
  /// ballast is used up.
  bool holds_writes() const { return holds_writes_; }
  /// All space that could be freed has been, so the floor follows the room.
  void note_reclaimed();
  /// Returns when holds_writes() is false, or after stop().
  void wait_for_space();
  /// Writes that wait for space fail from now on.
  void stop();

private:
  void run();
  void measure_locked();
  void keep_ballast();

  database& db_;
  rocksdb_options options_;
  std::atomic<uint64_t> unmeasured_{0}, unmeasured_max_{0};
  std::atomic<bool> holds_writes_{false};
  std::mutex mutex_;
  std::condition_variable stopped_;
  protocol::disk_state state_;
  uint64_t stored_ = 0, available_ = 0, ballast_ = 0, floor_ = 0;
  std::chrono::steady_clock::time_point above_floor_at_;
  size_t waiting_ = 0;
  bool stopping_ = false, has_ballast_ = true, is_measurable_ = true;
  std::thread thread_;
};

} // namespace crema::storage
