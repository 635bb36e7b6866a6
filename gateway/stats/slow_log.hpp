// SLOWLOG and LATENCY LATEST: commands that took long, in the whole node. A command that did not costs one comparison.
#pragma once

#include "gateway/stats/command_head.hpp"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace crema::gateway::resp {

/// Thread-safe.
class slow_log {
public:
  struct entry {
    uint64_t id = 0;
    uint64_t ended_s = 0; ///< Since 1970.
    uint64_t micros = 0;
    std::vector<std::string> arguments;
    std::string client, client_name;
  };

  bool wants(uint64_t micros) const {
    auto limit = slower_than_us.load(std::memory_order_relaxed);
    return limit >= 0 && micros >= static_cast<uint64_t>(limit);
  }
  /// A request that takes longer should come with an explanation: it may be slow by the time its client has the reply.
  uint64_t explain_after_us() const {
    auto limit = slower_than_us.load(std::memory_order_relaxed);
    return limit < 0 ? UINT64_MAX : std::max<uint64_t>(static_cast<uint64_t>(limit) / 2, 1);
  }
  void add(entry x);
  /// Newest first.
  std::vector<entry> newest(size_t count) const;
  size_t size() const;
  void clear();

  std::atomic<int64_t> slower_than_us{10'000}; ///< Negative: nothing is kept.
  std::atomic<uint64_t> entries_max{128};

private:
  mutable std::mutex mutex_;
  uint64_t last_id_ = 0;
  std::deque<entry> entries_; // Newest first.
};

/// The worst of each second, by kind of command. Thread-safe.
class latency_spikes {
public:
  struct sample {
    uint64_t at_s = 0; ///< Since 1970.
    uint64_t ms = 0;
  };
  struct history {
    std::deque<sample> samples; ///< Oldest first.
    uint64_t ms_max = 0;        ///< Ever, or since it was cleared.
  };
  static constexpr size_t samples_max = 160; ///< Of each kind, as in Redis.

  bool wants(uint64_t micros) const {
    auto limit = threshold_ms.load(std::memory_order_relaxed);
    return limit > 0 && micros >= limit * 1000;
  }
  void add(const std::string& kind, sample x);
  std::map<std::string, history> all() const;
  /// @returns whether there was something of it.
  bool clear(const std::string& kind);

  std::atomic<uint64_t> threshold_ms{0}; ///< 0: nothing is kept.

private:
  mutable std::mutex mutex_;
  std::map<std::string, history> by_kind_;
};

} // namespace crema::gateway::resp
