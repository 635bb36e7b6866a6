// Keeps a node's recent events in <data_dir>/events.json. A thread of its own writes the file, so that no request waits
// for the disk.
#pragma once

#include "config/worker_pool.hpp"
#include "gateway/context/event_log.hpp"

#include <atomic>
#include <future>

namespace crema {

class event_keeper {
public:
  /// Reads the file into `events`. A file that cannot be read is reported and replaced.
  /// @pre The process holds the lock of the directory.
  event_keeper(const std::string& data_dir, std::shared_ptr<gateway::event_log> events, spdlog::logger& log);
  event_keeper(const event_keeper&) = delete;
  event_keeper& operator=(const event_keeper&) = delete;
  /// Writes what is not saved yet.
  ~event_keeper();

private:
  void save();

  const std::string path_;
  const std::shared_ptr<gateway::event_log> events_;
  spdlog::logger& log_;
  std::atomic<bool> is_due_{false};
  bool has_failed_ = false;
  std::promise<void> ending_;
  const std::future<void> has_ended_ = ending_.get_future();
  config::worker_pool writer_{"crema-events", config::worker_pool::on_demand{}};
};

/// Removes the record of the last backup from a copy of a data directory, since the backups are those of the original.
result<void> forget_backups(const std::string& data_dir);

} // namespace crema
