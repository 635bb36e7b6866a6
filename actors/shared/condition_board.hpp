// The inputs and the result of a node's health check, shared between its threads. The node actor computes the
// condition (node_service.cpp). Nothing here waits for the disk or for a lane.
#pragma once

#include "base/types.hpp"
#include "protocol/health/fault_watch.hpp"
#include "protocol/health/incidents.hpp"
#include "protocol/health/slow_report.hpp"
#include "protocol/topology/topology_progress.hpp"

#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace crema {

/// Thread-safe.
class condition_board {
public:
  struct entries {
    protocol::own_fault fault;                           ///< From the node actor.
    bool needs_tombstone_space = false;                  ///< From the node actor, for the ring manager.
    protocol::slow_report slow;                          ///< From the gossiper.
    std::map<node_id, uint64_t> backlog_bytes;           ///< For the gossiper, which resets them.
    std::map<node_id, uint64_t> directories;             ///< From the ring manager.
    std::map<node_id, protocol::node_progress> progress; ///< From the ring manager, while a change is under way.
    std::set<node_id> filling;                           ///< From the handoff actor: the owners of incomplete copies.
    std::set<node_id> relayed;                ///< From the node actor: the members that run behind a broken link.
    std::string stall;                        ///< From the node actor: the cure for the members that stall a job.
    std::map<node_id, std::string> rejecting; ///< From the dialers: protocol::rejections.
    std::optional<lease_instant> probe_began; ///< While a probe of the disk is under way.
    std::string probe_error;                  ///< The result of the last probe.
  };

  entries get() const {
    std::lock_guard lock{mutex_};
    return entries_;
  }
  protocol::own_fault fault() const {
    std::lock_guard lock{mutex_};
    return entries_.fault;
  }
  /// The peers that leave this node out as too slow.
  std::set<node_id> avoided_by() const {
    std::lock_guard lock{mutex_};
    return entries_.slow.avoided_by;
  }
  /// @param bytes piece_queue::take_backlog_bytes() of a queue for this peer.
  void count_backlog(node_id peer, uint64_t bytes) {
    if (bytes > 0)
      change([=](entries& x) { x.backlog_bytes[peer] += bytes; });
  }
  void note_round_trip(node_id peer, std::chrono::nanoseconds took) {
    std::lock_guard lock{mutex_};
    round_trips_[peer] = std::max(round_trips_[peer], took);
  }
  /// The longest round trip to each peer that has been heard since the last call.
  std::map<node_id, std::chrono::nanoseconds> take_round_trips() {
    std::lock_guard lock{mutex_};
    return std::exchange(round_trips_, {});
  }
  /// Calls `edit(entries&)`.
  template <class Edit>
  void change(Edit edit) {
    std::lock_guard lock{mutex_};
    edit(entries_);
  }

  protocol::incidents incidents_of(node_id member) const {
    std::lock_guard lock{mutex_};
    return value_or(incidents_, member, {});
  }
  std::set<node_id> damaged_members() const {
    std::lock_guard lock{mutex_};
    std::set<node_id> damaged;
    for (const auto& [member, x] : incidents_)
      if (!x.damage.empty())
        damaged.insert(member);
    return damaged;
  }
  void set_incidents(node_id member, const protocol::incidents& x) {
    std::lock_guard lock{mutex_};
    incidents_[member] = {x.damage.substr(0, protocol::incidents::damage_bytes_max), x.repairs, x.restarts,
                          x.differing_settings.substr(0, protocol::incidents::differing_bytes_max)};
  }

private:
  mutable std::mutex mutex_;
  entries entries_;
  std::map<node_id, protocol::incidents> incidents_; // As each member last told them, this node included.
  std::map<node_id, std::chrono::nanoseconds> round_trips_;
};

} // namespace crema
