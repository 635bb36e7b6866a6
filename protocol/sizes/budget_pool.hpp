// Shares one budget among the partitions of a bucket, or among the dbs of `crema serve`. A partition may use whatever
// the others leave. When the budget is exceeded, the largest ones shrink to a common level (max-min fairness).
//
// A level cannot hold a value that is larger than itself. So while a hashed bucket has large values or skewed
// partitions, it is *ranked*: the partitions with the coldest victims evict, and the level applies only a 32nd above
// the budget.
//
// Invariants: no partition evicts or refuses while the sum is within the budget. After rebalance(), the sum is within
// the budget, or that limit, once every partition is within its share.
#pragma once

#include "protocol/ring/memory_budget.hpp"

#include <cstddef>
#include <vector>

namespace crema::protocol {

struct partition_use {
  uint64_t bytes = 0;
  uint64_t evictable_bytes = 0; ///< At most `bytes`. An estimate, which is 0 only if the policy can evict nothing.

  static partition_use of(uint64_t bytes, uint64_t keys, uint64_t expiring, eviction_policy policy);
  uint64_t kept_bytes() const { return bytes - evictable_bytes; }
};

/// Some partition of a ranked pool is certain to evict above this size.
constexpr uint64_t ranked_limit(uint64_t budget) { return budget + budget / 32; }

class budget_pool {
public:
  /// @param bytes 0: there is no budget. @param is_hashed the partitions get their keys by a hash, so they grow alike.
  /// @param width the partitions of one bucket, if several hashed buckets share the pool.
  budget_pool(uint64_t bytes, eviction_policy policy, bool is_hashed, size_t width = SIZE_MAX);

  /// This node's part in a partition. The size of a remote one is as old as a heartbeat.
  enum class role : uint8_t { remote, backup, primary };

  /// @returns the index of the partition.
  size_t add(partition_use use, role here);
  /// Takes constant time, except for a rebalance() whenever a 64th of the budget has changed.
  void update(size_t index, partition_use use);
  void set_offer(size_t index, victim_offer offer);
  /// Computes the level again, if anything has changed.
  void rebalance();

  partition_budget share_of(size_t index) const;
  partition_use use_of(size_t index) const { return parts_[index].use; }
  bool is_local(size_t index) const { return parts_[index].here != role::remote; }
  /// True if the partition has to evict for the others.
  bool is_coldest(size_t index) const;
  /// True if the coldest partitions should not wait for their next write or tick.
  bool is_urgent() const { return is_ranked_ && excess() > bytes_ / 128; }
  uint64_t used_bytes() const { return used_; }
  bool has_budget() const { return bytes_ != 0; }
  eviction_policy policy() const { return policy_; }

private:
  struct part {
    partition_use use;
    role here = role::remote;
    victim_offer offer{};
  };

  void replace(part& x, partition_use use);
  partition_use least_remote_use() const;
  size_t count_filled() const;
  bool is_outsized(const part& x) const;
  uint64_t limit() const { return is_ranked_ ? ranked_limit(bytes_) : bytes_; }
  uint64_t excess() const;
  void choose_cutoff();

  uint64_t bytes_;
  eviction_policy policy_;
  bool is_hashed_, is_ranked_ = false;
  size_t width_, filled_ = 0;          // See count_filled().
  std::optional<victim_offer> cutoff_; // The warmest offer that is taken.
  std::vector<part> parts_;
  uint64_t used_ = 0;
  uint64_t unevictable_ = 0; // The bytes of the partitions that can evict nothing.
  uint64_t unreported_ = 0;  // The assumed growth of remote partitions.
  uint64_t level_ = 0;       // The evictable bytes that any partition may keep.
  uint64_t changed_ = 0;     // Bytes since the last rebalance().
};

} // namespace crema::protocol
