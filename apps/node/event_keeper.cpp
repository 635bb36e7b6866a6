#include "apps/node/event_keeper.hpp"

#include "config/json_text.hpp"
#include "storage/files.hpp"
#include "storage/history_file.hpp"

#include <spdlog/logger.h>

#include <utility>

namespace crema {

event_keeper::event_keeper(const std::string& data_dir, std::shared_ptr<gateway::event_log> events, spdlog::logger& log)
    : path_(data_dir + "/" + storage::events_file_name), events_(std::move(events)), log_(log) {
  auto stored = storage::read_file(path_);
  if (!stored.what.ok())
    log_.warn("{}, so earlier events are forgotten", stored.what.error);
  if (auto read = stored.bytes ? events_->learn(*stored.bytes) : result<void>{}; !read)
    log_.warn("{}: {}, so earlier events are forgotten", path_, read.error().text);
  events_->set_listener([this] {
    if (!is_due_.exchange(true)) // So at most one job waits, and the thread refuses none.
      writer_.later([this] {
        save();
        has_ended_.wait_for(std::chrono::milliseconds{200}); // A flood of events must not keep the disk busy.
      });
  });
}

event_keeper::~event_keeper() {
  events_->set_listener({});
  ending_.set_value();
  writer_.stop();
  if (is_due_ || has_failed_)
    save();
}

void event_keeper::save() {
  is_due_ = false;
  auto written = storage::write_file_atomically(path_, events_->json() + "\n");
  if (!std::exchange(has_failed_, !written.ok()) && has_failed_)
    log_.warn("{}, so a restart may forget the newest events", written.error);
}

result<void> forget_backups(const std::string& data_dir) {
  auto path = data_dir + "/" + storage::events_file_name;
  auto tree = parse_json(storage::read_file(path).bytes.value_or("")); // A node forgets a file that it cannot read.
  if (!tree.is_object() || tree.erase("backup") == 0)
    return {};
  auto written = storage::write_file_atomically(path, json_text(tree) + "\n");
  return written.ok() ? result<void>{} : fail(written.error);
}

} // namespace crema
