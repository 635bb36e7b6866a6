// Shares one budget among the partitions of a bucket, or among the dbs of `crema serve`. A partition may use whatever
// the others leave. When the budget is exceeded, there are two ways to make room:
//
//   ranked    The offers of all primaries give a cutoff rank, and only keys up to it are evicted.
//   levelled  The largest partitions shrink to a common level. That is cheaper, and as good while all victims are small
//             and spread evenly over one bucket. Releases without offers do the same.
//
// Invariants: no partition evicts or refuses while the sum is within the budget. Above it, after rebalance(), some
// partition exceeds its share, unless there is no victim or a peer has the coldest ones.
#pragma once

#include "base/types.hpp"
#include "protocol/sizes/victim_offer.hpp"

#include <cstddef>
#include <vector>

namespace crema::protocol {

struct partition_use {
  uint64_t bytes = 0;
  uint64_t evictable_bytes = 0; ///< At most `bytes`. An estimate, which is 0 only if the policy can evict nothing.

  static partition_use of(uint64_t bytes, uint64_t keys, uint64_t expiring, eviction_policy policy);
  uint64_t kept_bytes() const { return bytes - evictable_bytes; }
};

/// The victims on all other nodes, as of their last heartbeats.
struct peer_victims {
  std::vector<offer_step> steps;
  bool wants_ranking = false; ///< Some peer does.
  bool can_rank = true;       ///< All peers can.
};

class budget_pool {
public:
  /// @param bytes 0: there is no budget. @param is_hashed the partitions get their keys by a hash, so they grow alike.
  /// @param width the partitions of one bucket, if several hashed buckets share the pool.
  budget_pool(uint64_t bytes, eviction_policy policy, bool is_hashed, size_t width = SIZE_MAX);

  /// This node's part in a partition. The size of a remote one is as old as a heartbeat.
  enum class role : uint8_t { remote, backup, primary };

  /// @returns the index of the partition.
  size_t add(partition_use use, role here, bucket_id bucket = 0);
  /// Takes constant time, except for a rebalance() whenever a 64th of the budget has changed.
  void update(size_t index, partition_use use);
  void set_offer(size_t index, victim_offer offer);
  void set_peers(peer_victims peers);
  /// Computes the level and the cutoff again, if anything has changed.
  void rebalance();

  partition_budget share_of(size_t index) const;
  partition_use use_of(size_t index) const { return parts_[index].use; }
  bool is_local(size_t index) const { return parts_[index].here != role::remote; }
  const victim_offer& offer_of(size_t index) const { return parts_[index].offer; }
  victim_offer offer_for_peers() const;
  bool wants_ranking() const { return wants_ranking_; }
  /// True if the partition has keys up to the cutoff.
  bool is_cold(size_t index) const { return cold_bytes_of(index) > 0; }
  /// True if the cold partitions should not wait for their next write or tick.
  bool is_urgent() const { return cutoff_ && wanted_ > 0 && excess() > bytes_ / 128; }
  /// True if writes should wait for the cold partitions. They go on while a lowered budget is being reached.
  bool holds_writes() const { return is_urgent() && used_ > std::max(bytes_, lowest_used_) + bytes_ / 32; }
  uint64_t used_bytes() const { return used_; }
  /// True if the data that cannot be evicted exceeds the budget, so that writes get OOM.
  bool is_full() const { return has_budget() && unevictable_ > bytes_; }
  bool has_budget() const { return bytes_ != 0; }
  eviction_policy policy() const { return policy_; }

private:
  struct part {
    partition_use use;
    role here = role::remote;
    bucket_id bucket = 0;
    victim_offer offer{};
  };

  void replace(part& x, partition_use use);
  partition_use least_remote_use() const;
  bool needs_ranking(const part& x) const;
  std::optional<victim_rank> cutoff_of(size_t index) const;
  uint64_t cold_bytes_of(size_t index) const;
  uint64_t excess() const;
  void choose_cutoff();

  uint64_t bytes_;
  eviction_policy policy_;
  bool is_hashed_, wants_ranking_ = false;
  size_t width_;
  std::vector<part> parts_;
  peer_victims peers_;
  std::optional<bucket_id> first_evictable_; // The first bucket that has victims.
  std::optional<victim_rank> cutoff_;        // Nothing: the pool is levelled.
  size_t marginal_ = SIZE_MAX;               // The partition whose step is the cutoff.
  victim_rank marginal_cutoff_{};            // The marginal partition's cutoff: the next step of any other one.
  uint64_t wanted_ = 0, cold_ = 0;           // The bytes that the cutoff was chosen for, and those still up to it.
  uint64_t used_ = 0, lowest_used_ = 0;
  uint64_t unevictable_ = 0; // The bytes of the partitions that can evict nothing.
  uint64_t unreported_ = 0;  // The assumed growth of remote partitions.
  uint64_t level_ = 0;       // The evictable bytes that any partition may keep.
  uint64_t changed_ = 0;     // Bytes since the last rebalance().
};

} // namespace crema::protocol
