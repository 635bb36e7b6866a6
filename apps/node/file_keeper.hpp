// Keeps something that a node has in memory in a file too, so that it outlasts a restart. A thread of its own writes
// the file, so that no request waits for the disk.
#pragma once

#include "base/result.hpp"
#include "config/worker_pool.hpp"

#include <spdlog/fwd.h>

#include <atomic>
#include <future>
#include <string>

namespace crema {

class file_keeper {
public:
  struct content {
    const char* name; ///< A plural for the log, such as "events".
    std::function<result<void>(const std::string&)> load;
    std::function<std::string()> bytes; ///< Called on the keeper's thread.
  };

  /// Loads the file. One that cannot be read is reported and replaced.
  /// @pre The process holds the lock of the directory.
  file_keeper(std::string path, content kept, spdlog::logger& log);
  file_keeper(const file_keeper&) = delete;
  file_keeper& operator=(const file_keeper&) = delete;
  /// Writes what is not saved yet.
  ~file_keeper();

  /// Thread-safe.
  void note_change();

private:
  void save();

  const std::string path_;
  const content kept_;
  spdlog::logger& log_;
  std::atomic<bool> is_due_{false};
  bool has_failed_ = false;
  std::promise<void> ending_;
  const std::future<void> has_ended_ = ending_.get_future();
  config::worker_pool writer_{"crema-files", config::worker_pool::on_demand{}};
};

} // namespace crema
