// Finds the keys of a bucket that a backup lacks, for `crema restore --exact`.
#pragma once

#include "apps/backup/merged_keys.hpp"
#include "apps/transfer/pipeline.hpp"
#include "base/result.hpp"

#include <functional>

namespace crema::cli {

struct saved_key_list {
  std::function<merged_keys()> open; ///< Reads the keys from their beginning.
  uint64_t count = 0;
};

/// Both select the bucket. A key that the scan repeats is counted twice, but removed once.
result<uint64_t> count_extra_keys(pipeline& nodes, const std::string& bucket, const saved_key_list& saved);
/// @param removed grows with each removed key, also if the call fails later.
result<void> remove_extra_keys(pipeline& nodes, const std::string& bucket, const saved_key_list& saved,
                               uint64_t& removed);

} // namespace crema::cli
