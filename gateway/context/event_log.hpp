// The recent events that a node knows: its own, and those that its peers have sent. The record of backups is
// exchanged and stored with them, in a field that older releases ignore. Thread-safe.
#pragma once

#include "base/result.hpp"
#include "gateway/context/backup_record.hpp"
#include "protocol/health/event_list.hpp"

#include <functional>
#include <memory>
#include <mutex>

namespace spdlog {
class logger;
}

namespace crema::gateway {

class event_log {
public:
  event_log(std::string node, std::shared_ptr<spdlog::logger> log, std::function<uint64_t()> wall_us)
      : node_(std::move(node)), log_(std::move(log)), wall_us_(std::move(wall_us)) {}

  /// Logs and keeps an event of this node, with the current time.
  void record(protocol::event x);
  /// Logs and keeps the outcome of a backup.
  void record_backup(backup_record::report report, const std::string& user, const std::string& address);
  /// Adds the field `backup` to the JSON of a node's status, if a backup has been reported.
  std::string with_backup(std::string status) const;
  /// Merges the json() of a peer or of an earlier run.
  result<void> learn(std::string_view text);
  std::string json() const;
  /// This node's own events as JSON: all of them, or those since the last call. Empty: there are none.
  /// Every node passes on the record of backups, so that it outlives the node that has made it.
  std::string own() const;
  std::string take_unshared();
  /// The listener is called after each change, under the lock. It may be empty.
  void set_listener(std::function<void()> listener);

private:
  std::pair<std::vector<protocol::event>, backup_record> all() const;

  const std::string node_;
  const std::shared_ptr<spdlog::logger> log_;
  const std::function<uint64_t()> wall_us_;
  mutable std::mutex mutex_;
  protocol::event_list known_, unshared_;
  backup_record backup_;
  bool is_backup_unshared_ = false;
  std::function<void()> listener_;
};

} // namespace crema::gateway
