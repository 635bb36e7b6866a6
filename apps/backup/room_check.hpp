// Tells `crema restore --missing` which keys to leave out of a full cache. Restored keys rank as the newest, so they
// would evict the keys that the restore is meant to leave alone. A key that the policy cannot evict is no cache entry,
// and is always restored.
#pragma once

#include "apps/backup/saved_key.hpp"
#include "apps/transfer/eviction_risk.hpp"
#include "apps/transfer/pipeline.hpp"
#include "base/result.hpp"

namespace crema::cli {

/// For the bucket that the pipeline has selected.
class room_check {
public:
  explicit room_check(pipeline& nodes) : nodes_(nodes) {}

  /// False for a part of a collection means false for its later parts too.
  result<bool> admits(const saved_key& x);

  uint64_t left_out() const { return left_out_; }
  /// True if a key without expiry was admitted although the cache was full.
  bool may_have_evicted() const { return may_have_evicted_; }

private:
  result<bool> has_room_for(uint64_t bytes);

  pipeline& nodes_;
  eviction_risk risk_{""}; // From the node's last answer.
  uint64_t allowance_ = 0; // The bytes that may be written before the node is asked again.
  uint64_t left_out_ = 0;
  bool is_policy_volatile_ = false, skips_key_ = false, may_have_evicted_ = false;
};

} // namespace crema::cli
