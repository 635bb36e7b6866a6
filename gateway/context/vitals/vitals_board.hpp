// The load of every member over the last hour, with its slow requests and busiest keys, for the status page.
//
// Each node takes a sample every five seconds and sends it to its peers, so a member that has died still has a history.
// The encoding is on the wire. A reader skips the numbers of a sample that it does not know.
#pragma once

#include "gateway/stats/hot_keys.hpp"

#include <array>
#include <deque>
#include <optional>
#include <set>

namespace crema::gateway::resp {

struct vital_sample {
  enum field : uint8_t {
    time_s,
    requests,
    failures,
    p99_us,
    cpu_permille,
    memory_mb,
    disk_free_mb,
    sync_ms,
    round_trip_us,
    period_ms
  };
  /// As in GET /history.
  static constexpr std::array<const char*, 10> names{"time_s",        "requests",  "failures",     "p99_us",
                                                     "cpu_permille",  "memory_mb", "disk_free_mb", "sync_ms",
                                                     "round_trip_us", "period_ms"};

  std::array<uint32_t, names.size()> numbers{};
};

struct shared_slow_request {
  uint64_t ended_s = 0, micros = 0;
  std::string text, client;
};

/// What a member tells beside its samples. Each new one replaces the last.
struct vital_details {
  std::string page; ///< The address of its status page, or empty.
  std::vector<shared_slow_request> slow{};
  std::vector<hot_key> busiest{};
  std::string troubles{}; ///< A JSON object of those that only the member itself can see.

  std::string encode() const;
};

/// Thread-safe.
class vitals_board {
public:
  static constexpr uint32_t period_s = 5, kept_s = 3600;
  /// About 4 MB. With more than 138 members, the history is shorter than an hour.
  static constexpr size_t samples_max = 100'000;

  /// @returns what the peers are to learn().
  std::string add_own(node_id self, const vital_sample& sample, const vital_details& details);
  /// Everything about this member, for a peer's learn().
  std::string encoded(node_id self) const;
  /// @returns false if the text is malformed.
  bool learn(node_id from, std::string_view text);
  /// Drops old samples, and nodes that are no members any more.
  void trim(const std::set<node_id>& members, uint64_t now_s);
  /// The samples after that time, oldest first.
  std::vector<vital_sample> samples_of(node_id node, uint64_t after_s) const;
  vital_details details_of(node_id node) const;

private:
  struct member {
    std::deque<vital_sample> samples; // Oldest first.
    vital_details details;
  };

  mutable std::mutex mutex_;
  std::map<node_id, member> members_;
};

} // namespace crema::gateway::resp
