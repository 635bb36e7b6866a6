// Takes this node's samples for the vitals_board.
#pragma once

#include "gateway/context/vitals/vitals_board.hpp"
#include "gateway/stats/statistics.hpp"

namespace crema::gateway::resp {

class environment;

/// The resident memory of this process.
uint64_t resident_bytes();

class node_vitals {
public:
  /// Only the thread of HTTP calls this.
  void count_http(bucket_id bucket, std::string_view key, uint64_t micros, uint64_t now_us);
  /// Only one thread at a time calls this. @returns a note for the peers if a sample was due, and else nothing.
  std::string on_tick(const environment& env);
  /// The requests to this node that were refused or ran out of time in the last minute. Thread-safe.
  uint64_t recent_failures(const environment& env) const;

  hot_keys keys;
  vitals_board board;

private:
  /// The counts since the start.
  struct totals {
    uint64_t at_us = 0, cpu_us = 0, failures = 0;
    command_totals requests;
  };
  totals totals_of(const environment& env) const;

  command_counts http_;
  request_sampler http_sampler_;
  std::optional<totals> last_;
};

} // namespace crema::gateway::resp
