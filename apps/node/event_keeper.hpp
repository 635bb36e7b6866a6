// Keeps a node's recent events in <data_dir>/events.json.
#pragma once

#include "apps/node/file_keeper.hpp"
#include "gateway/context/event_log.hpp"

namespace crema {

class event_keeper {
public:
  event_keeper(const std::string& data_dir, gateway::event_log& events, spdlog::logger& log);
  event_keeper(const event_keeper&) = delete;
  event_keeper& operator=(const event_keeper&) = delete;
  ~event_keeper() { events_.set_listener({}); }

private:
  gateway::event_log& events_;
  file_keeper file_;
};

/// Removes the record of the last backup from a copy of a data directory, since the backups are those of the original.
result<void> forget_backups(const std::string& data_dir);

} // namespace crema
