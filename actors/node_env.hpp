// The environment of a node's actors: its identity, its configuration, its clocks and its log. No field changes after
// the first actor starts; all mutable state is behind `shared`. Production and simulation fill it differently.
#pragma once

#include "actors/shared/shared_state.hpp"
#include "base/lease_clock.hpp"
#include "base/types.hpp"
#include "commands/keyspace.hpp"
#include "config/cluster_config.hpp"
#include "protocol/data/hybrid_clock.hpp"
#include "protocol/health/event.hpp"
#include "protocol/link/failure_detector.hpp"
#include "protocol/log_limits.hpp"
#include "protocol/message_version.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/sync/log_trim.hpp"

#include <spdlog/logger.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>

namespace crema {

/// A replica issues timestamps only up to a bound on disk, which it sets this far ahead of its newest timestamp.
constexpr uint64_t time_reserve_micros = 1'000'000;

struct node_env {
  node_id self{};
  std::string name;
  config::cluster_config config; ///< For the current members and buckets, use the ring.
  protocol::ring_ptr first_ring; ///< The ring known at start: persisted, or claimed from the configuration.
  uint64_t incarnation = 0;      ///< Random per process.
  bool restored = false;         ///< The data directory is an older copy of the one that was used last.
  uint64_t copy_id = 0;          ///< storage::data_directory::copy_id.
  bool clean_copy = false;       ///< storage::data_directory::clean_copy.
  uint64_t origin = 0;           ///< protocol::ring::origin, known even if the ring does not record it yet.
  uint64_t fingerprint = 0;      ///< A hash of the settings that all members must share.
  std::set<uint64_t> known_as{}; ///< Other fingerprints that are accepted (config::buckets_once_filed).
  spoken_versions speaks;        ///< The message versions that this node supports.
  std::string release;           ///< The version of the program.
  struct page_limits {
    uint32_t bytes_max = 64 * 1024;       ///< Small, because clients wait while a page is built or stored.
    size_t ahead_bytes = size_t{1} << 19; ///< Limits the missing keys that a source remembers between pages.
    size_t piece_bytes = size_t{1} << 20; ///< Larger objects, requests and answers are sent in pieces.
  };
  page_limits pages;                     ///< For catch-up and refill. The simulator lowers these three limits.
  protocol::trim_limits trims;           ///< For trimming dot logs.
  protocol::log_limits logs;             ///< For the logs of strong partitions.
  std::function<uint64_t()> wall_micros; ///< Microseconds since 1970; may jump. Reads shared->clock, if set.
  /// This host's monotonic clock, which keeps running during a suspend. Leases are measured with it.
  std::function<lease_instant()> own_time;

  std::shared_ptr<spdlog::logger> log;
  shared_handle shared;
  std::function<void(protocol::event)> on_event{}; ///< Logs and keeps an event. Empty: events are only logged.

  const std::string& name_of(node_id id) const {
    if (id == self)
      return name;
    if (const auto* member = first_ring ? first_ring->find(id) : nullptr)
      return member->name;
    return shared->later_names.of(id);
  }
  void record(protocol::event x) const { on_event ? on_event(std::move(x)) : log->info("{}", x.text); }
  uint64_t wall_ms() const { return wall_micros() / 1000; }
  bool time_is_confirmed() const { return !shared->clock || shared->clock->is_confirmed(); }
  bool time_is_disputed() const { return shared->clock && shared->clock->is_disputed(); }
  /// True if all linked peers accept timestamps that are far ahead of their clocks.
  bool any_time_is_taken() const { return shared->clock && !shared->clock->drift_is_bounded(); }
  /// The time against which hybrid clocks check the timestamps of other nodes.
  uint64_t time_limit() const { return any_time_is_taken() ? protocol::hybrid_clock::any_time : wall_micros(); }
};
using env_ptr = std::shared_ptr<const node_env>;

/// A peer that is silent for this long may have been paused, so its next messages may be stale.
inline std::chrono::milliseconds silence_max(const config::cluster_config& config) {
  return config.peers.suspect_after + std::chrono::seconds{3} + 2 * config.sync.interval;
}
/// The time that a request waits for the primary of its partition. It allows for a failover.
inline std::chrono::milliseconds primary_timeout(const config::cluster_config& config) {
  return std::max<std::chrono::milliseconds>(config.write_timeout, std::chrono::seconds{5});
}
/// A request that has certainly not run gets its final refusal this long before that timeout, so that its client can be
/// told that nothing was done.
constexpr std::chrono::milliseconds last_answer_time{500};
/// A replica refuses a write that may have been in transit for this long. The write echoes the receiver's last known
/// heartbeat time, which is normally at most two heartbeats and a second old.
inline std::chrono::milliseconds late_after(const config::cluster_config& config) {
  return std::max<std::chrono::milliseconds>(std::chrono::seconds{10}, 4 * config.peers.heartbeat);
}

} // namespace crema
