// <data_dir>/history.json: what a node must know when its database is unreadable or has been set aside.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace crema::storage {

/// The recent events (apps/node/event_keeper.hpp). They also stay when the database is set aside.
constexpr const char* events_file_name = "events.json";

struct node_history {
  static constexpr const char* file_name = "history.json";
  static constexpr size_t times_max = 100; ///< Older times are dropped.

  uint64_t origin = 0;               ///< The id of the cluster; 0: neither it nor `members` is known.
  std::vector<std::string> members;  ///< The peer addresses of the other members.
  std::vector<uint64_t> repairs_ms;  ///< The times of automatic repairs, since 1970.
  std::vector<uint64_t> restarts_ms; ///< The times of starts that followed no orderly stop.
  bool rejoins = false;              ///< A repair has emptied the node, which must get its ring from a member.
};

/// A missing file is an empty history.
result<node_history> read_history(const std::string& directory);
result<void> write_history(const std::string& directory, const node_history& history);

} // namespace crema::storage
