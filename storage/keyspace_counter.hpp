// About how many keys each bucket has, for INFO and the status: monitoring asks every few seconds, so nobody looks at
// all of them.
//
// Vnodes are counted whole, one after the other, until there are enough keys to go by. Keys are spread over partitions
// by their hash, so the other vnodes hold as many each. A few keys on a node that owns every partition are counted
// exactly.
#pragma once

#include "config/worker_pool.hpp"
#include "protocol/ring/bucket_keys.hpp"
#include "protocol/sizes/size_report.hpp"
#include "storage/store.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace crema::storage {

/// Counts on a thread of its own, and only when somebody asks.
class keyspace_counter {
public:
  /// @param partitions of each bucket.
  /// @param now_ms the time by which keys expire. Called on the thread of the counter.
  /// @param time_max for counting all buckets. The rest of a partition that takes longer is estimated.
  keyspace_counter(std::shared_ptr<const store> of, uint32_t partitions, std::function<uint64_t()> now_ms,
                   std::chrono::milliseconds time_max = std::chrono::milliseconds{300});
  /// A caller that still waits gets no answer.
  ~keyspace_counter() { thread_.stop(); }

  /// Answers on the counter's thread, within half a second unless the disk hangs. Thread-safe.
  void ask(bucket_keys_answer answer);
  /// Like ask(), but answers with the sizes of the vnodes of these buckets that it has looked at.
  void sample(std::set<bucket_id> buckets, std::function<void(std::vector<protocol::vnode_size>)> answer);

private:
  using clock = std::chrono::steady_clock;

  struct bucket_sample {
    bucket_keys total;
    std::vector<protocol::vnode_size> vnodes;
    clock::time_point good_until{};
  };

  /// Renews the outdated samples of the wanted buckets, and returns all of theirs.
  std::vector<bucket_sample> count(const std::function<bool(bucket_id)>& is_wanted);
  /// Nothing: the store cannot be read.
  std::optional<bucket_sample> estimate(bucket_id bucket, const std::vector<vnode_id>& places,
                                        clock::time_point until) const;

  const std::shared_ptr<const store> store_;
  const uint32_t partitions_;
  const std::function<uint64_t()> now_ms_;
  const clock::duration time_max_;
  std::map<bucket_id, bucket_sample> samples_; // Used only by the thread.
  config::worker_pool thread_{"crema-count"};
};

} // namespace crema::storage
