// The statistics of all threads that serve clients, and their sums. Each thread writes its own, and any thread may
// read. Prometheus expects counters that only grow, so CONFIG RESETSTAT records a baseline instead of clearing them.
#pragma once

#include "gateway/context/node_facts.hpp"
#include "gateway/stats/statistics.hpp"
#include "gateway/wire/command_table.hpp"

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace crema::gateway::resp {

class node_statistics {
public:
  explicit node_statistics(size_t threads);

  statistics& of_thread(size_t i) { return *threads_[i]; }
  size_t threads() const { return threads_.size(); }
  /// The sum over all threads since the start.
  uint64_t total(counter statistics::* field) const;
  /// The sum over all threads since the start or the last CONFIG RESETSTAT.
  uint64_t recent(counter statistics::* field) const { return total(field) - (at_reset_.*field).get(); }
  /// The rate per second over all threads, averaged over about 1.6 s.
  uint64_t per_second(pace statistics::* field, uint64_t now_us) const;
  command_totals total_of(const command& x) const;
  command_totals recent_of(const command& x) const;
  std::map<std::string, uint64_t, std::less<>> recent_errors() const;
  /// The latencies of all threads since the start.
  times_by_bucket all_times() const;
  error_counts::by_command all_errors() const;
  /// Records the current values as the baseline.
  void reset(node_facts& facts);

  std::atomic<uint64_t> expired_at_reset{0}; ///< node_facts::expired_keys() at the last CONFIG RESETSTAT.
  std::atomic<uint64_t> evicted_at_reset{0}; ///< The same for evicted_keys().
  std::atomic<uint64_t> expired_fields_at_reset{0};

private:
  std::vector<std::unique_ptr<statistics>> threads_;
  statistics at_reset_; ///< The sums at the last reset.
};

} // namespace crema::gateway::resp
