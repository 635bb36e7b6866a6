// Keeps the history file of a data directory up to date. Only the main thread uses it.
#pragma once

#include "config/address.hpp"
#include "protocol/health/incidents.hpp"
#include "protocol/ring/ring.hpp"
#include "storage/history_file.hpp"

#include <spdlog/logger.h>

namespace crema {

class history_keeper {
public:
  /// A file that cannot be read is reported and counts as empty.
  /// @param configured the peer addresses of the other members according to the node's options.
  history_keeper(std::string data_dir, std::vector<config::address> configured, spdlog::logger& log);

  uint64_t origin() const { return history_.origin; }
  bool rejoins() const { return history_.rejoins; }
  /// True if this start follows no orderly stop.
  bool has_crashed() const { return has_crashed_; }
  /// All addresses at which other members may be. Empty: the node is the only member.
  std::vector<config::address> peers() const;
  /// The recent repairs and restarts.
  protocol::incidents recent() const;

  // These need the lock of the data directory.
  result<void> note_restart();
  /// @param is_resumed the repair has been counted already. @param rejoins it empties the node.
  result<void> note_repair(bool is_resumed, bool rejoins);
  /// The node has this ring in its store. Writes only if the addresses have changed.
  result<void> note_ring(const protocol::ring& ring, uint64_t origin, node_id self);

private:
  result<void> save(storage::node_history next);

  std::string data_dir_;
  std::vector<config::address> configured_;
  storage::node_history history_;
  bool has_crashed_ = false;
};

} // namespace crema
