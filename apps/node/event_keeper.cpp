#include "apps/node/event_keeper.hpp"

#include "config/json_text.hpp"
#include "storage/files.hpp"
#include "storage/history_file.hpp"

namespace crema {

event_keeper::event_keeper(const std::string& data_dir, gateway::event_log& events, spdlog::logger& log)
    : events_(events), file_(data_dir + "/" + storage::events_file_name,
                             {"events", [&events](const std::string& json) { return events.learn(json); },
                              [&events] { return events.json() + "\n"; }},
                             log) {
  events_.set_listener([this] { file_.note_change(); });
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
