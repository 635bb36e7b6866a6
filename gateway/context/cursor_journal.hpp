// Keeps the newest cursors of SCAN in two small files, so that scans go on where they were after a restart. The files
// are written in the background and never synced, because a lost cursor only makes its scan repeat keys.
#pragma once

#include "base/scan_pace.hpp"
#include "base/types.hpp"
#include "config/worker_pool.hpp"

#include <memory>
#include <string>
#include <vector>

namespace spdlog {
class logger;
}

namespace crema::gateway::resp {

struct cursor_place {
  uint64_t cursor = 0;
  bucket_id bucket = 0;
  std::string after;
  scan_pace pace{};
};

/// On disk and on the wire: varint cursor, varint pace << 16 | bucket, bytes key, u64 checksum. Older releases read
/// only the low 16 bits of the second number.
std::string encode_place(const cursor_place& x);
/// Removes the places from the front of `bytes`, up to the first damaged one.
std::vector<cursor_place> take_places(std::string_view& bytes);

class cursor_journal {
public:
  /// A larger file replaces the older one. Also the most that waits for a slow disk; more is dropped.
  static constexpr size_t file_bytes_max = size_t{1} << 20;

  /// @param path empty: nothing is kept.
  cursor_journal(std::string path, std::shared_ptr<spdlog::logger> log)
      : path_(std::move(path)), log_(std::move(log)) {}
  ~cursor_journal();
  cursor_journal(const cursor_journal&) = delete;
  cursor_journal& operator=(const cursor_journal&) = delete;

  /// The oldest is first. Must be called before add().
  std::vector<cursor_place> load();
  /// Thread-safe.
  void add(const cursor_place& x);

private:
  void write_waiting();

  const std::string path_;
  const std::shared_ptr<spdlog::logger> log_;
  size_t file_bytes_ = 0; // The length of the intact part of the newer file.
  bool has_failed_ = false;
  std::mutex mutex_; // Guards waiting_.
  std::string waiting_;
  config::worker_pool writer_{"crema-cursors", config::worker_pool::on_demand{}};
};

} // namespace crema::gateway::resp
