// The state of a node as a Sentinel, shared by its actors and its gateway. Free of CAF.
#pragma once

#include "protocol/link/master_choice.hpp"
#include "protocol/link/sentinel_usage.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <utility>

namespace crema {

struct sentinel_state {
  protocol::master_choice choice;
  protocol::sentinel_usage usage{};
  std::map<node_id, std::vector<std::string>> replica_hosts_of_peers{};

  /// Most Sentinel clients ask for the master again only when their connection ends.
  bool sends_clients_away() const { return usage.seen && choice.standing() == protocol::node_standing::cut_off; }
};

/// Thread-safe.
class sentinel_board {
public:
  explicit sentinel_board(node_id self) : state_{protocol::master_choice{self}} {}

  sentinel_state get() const {
    std::lock_guard lock{mutex_};
    return state_;
  }

  /// Calls `edit(sentinel_state&)`. @returns true if the note for the peers has changed.
  template <class Edit>
  bool change(Edit edit) {
    std::lock_guard lock{mutex_};
    auto note = state_.choice.note();
    auto watched = std::pair{state_.choice.master(), state_.sends_clients_away()};
    edit(state_);
    if (watcher_ && watched != std::pair{state_.choice.master(), state_.sends_clients_away()})
      watcher_(state_);
    return !(note == state_.choice.note());
  }

  /// The watcher is called at once, and when the master or sends_clients_away() changes. It must not use the board.
  void watch(std::function<void(const sentinel_state&)> watcher) {
    std::lock_guard lock{mutex_};
    watcher_ = std::move(watcher);
    if (watcher_)
      watcher_(state_);
  }

private:
  mutable std::mutex mutex_;
  sentinel_state state_;
  std::function<void(const sentinel_state&)> watcher_;
};

} // namespace crema
