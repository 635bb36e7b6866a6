// Stops `crema restore --missing` before it causes an eviction. Restored keys rank as the newest, so the victims would
// be the keys that the restore is meant to leave alone.
#pragma once

#include "apps/backup/saved_key.hpp"
#include "apps/transfer/pipeline.hpp"
#include "base/result.hpp"

namespace crema::cli {

/// For the bucket that the pipeline has selected.
class room_check {
public:
  explicit room_check(pipeline& nodes) : nodes_(nodes) {}

  result<void> admit(const saved_key& x);

private:
  pipeline& nodes_;
  uint64_t allowance_ = 0; // The bytes that may be written before the node is asked again.
};

} // namespace crema::cli
