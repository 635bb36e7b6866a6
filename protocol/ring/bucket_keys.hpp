// What INFO says of the keys of a bucket. About: nobody looks at all of them to answer it.
#pragma once

#include "base/types.hpp"

#include <cstdint>
#include <functional>
#include <vector>

namespace crema {

struct bucket_keys {
  bucket_id bucket = 0;
  uint64_t keys = 0;       ///< In the whole cluster.
  uint64_t expiring = 0;   ///< So many of them expire,
  uint64_t ttl_ms_avg = 0; ///< on average after this time.
  uint64_t bytes = 0;      ///< One copy of a strong bucket, as its primaries count it; otherwise 0.
};

/// Buckets of which nothing is known are missing.
using bucket_keys_answer = std::function<void(const std::vector<bucket_keys>&)>;

} // namespace crema
