// Counts and hashes a snapshot of a replica in bounded steps, while the replica goes on taking writes.
#pragma once

#include "protocol/modes/strong/log/log_store.hpp"
#include "protocol/modes/strong/partition_counts.hpp"

namespace crema::protocol::strong {

/// Adds a record to the digest of the records before it. Peers compare these digests, so the function must not change.
uint64_t digest_with(uint64_t digest, std::string_view name, std::string_view record);

class recount {
public:
  using measure_fn = std::function<partition_counts(std::string_view name, std::string_view record)>;

  /// @pre the store has written every entry of the log.
  explicit recount(log_store& store, measure_fn measure = partition_counts::of_checked_record)
      : snapshot_(store.take_snapshot()), measure_(std::move(measure)) {}

  /// Reads up to `records_max` further records. The last step releases the snapshot.
  void step(size_t records_max);
  bool is_done() const { return !snapshot_; }
  const partition_counts& counts() const { return counts_; }
  uint64_t digest() const { return digest_; }

private:
  log_store::snapshot snapshot_;
  measure_fn measure_;
  std::string next_; // The first record that has not been counted.
  partition_counts counts_;
  uint64_t digest_ = 0;
};

} // namespace crema::protocol::strong
