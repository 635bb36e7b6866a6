// The keys of strong buckets for INFO and RANDOMKEY, as their primaries count them. Monitoring has to work during a
// failure and must not load the cluster, so a recent answer stands in for a primary that is unreachable, slow, or asked
// too often.
#pragma once

#include "messages/client.hpp"
#include "protocol/ring/bucket.hpp"
#include "protocol/ring/bucket_keys.hpp"

#include <map>
#include <mutex>
#include <set>

namespace crema::gateway::resp {

/// Thread-safe. Open queries keep it alive.
class key_census : public std::enable_shared_from_this<key_census> {
public:
  static constexpr uint64_t patience_us = 500'000, remembered_us = 60'000'000;
  /// Over time at most one partition is asked per interval. Intervals can be used so far in advance.
  static constexpr uint64_t query_interval_us = 100, burst_us = 2'000'000;

  struct moment {
    uint64_t steady_us = 0, cluster_ms = 0;
  };
  using lister = std::function<void(key_query, std::function<void(key_page)>)>;

  /// Answers on any thread, with those of the strong buckets whose partitions are all known.
  /// @param stays_nearby primaries at distant sites are asked in the background, for later answers.
  void ask(const std::vector<protocol::bucket>& buckets, uint32_t partitions, moment now, const lister& list,
           bucket_keys_answer answer, bool stays_nearby = false);
  /// Counts a bucket in the background, unless that was done recently.
  void refresh(const protocol::bucket& bucket, uint32_t partitions, moment now, const lister& list);
  /// The latest number of keys in each partition; 0 if it is not known.
  std::vector<uint64_t> keys_by_partition(bucket_id bucket, uint32_t partitions);
  /// Answers the questions that have waited too long.
  void on_tick(uint64_t steady_us);

private:
  struct known_partition {
    std::optional<key_page::totals> counts;
    uint64_t asked_us = 0;   ///< The time of the query that returned the counts.
    bool is_overdue = false; ///< The partition is not asked again until it answers.
    bool is_distant = false; ///< The last query has left it out for its distance.
  };
  struct question {
    moment asked;
    std::vector<vnode_id> all;
    std::set<vnode_id> awaited;
    bucket_keys_answer answer;
  };

  void on_page(uint64_t id, vnode_id from, uint64_t asked_us, const key_page& page);
  /// Releases the lock while it answers.
  void finish(uint64_t id, std::unique_lock<std::mutex>& lock);

  std::mutex mutex_;
  std::map<vnode_id, known_partition> known_;
  std::map<bucket_id, uint64_t> refresh_due_us_;
  std::map<uint64_t, question> open_;
  uint64_t last_id_ = 0, used_until_us_ = 0;
};

} // namespace crema::gateway::resp
