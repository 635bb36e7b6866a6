// The options GT and LT of ZADD.
#pragma once

#include <cstdint>

namespace crema::commands {

/// Persisted in the cells of crdt buckets.
enum class score_bound : uint8_t { none, at_least, at_most };

/// True if a ZADD of `score` with this option changes the score `old`.
constexpr bool changes_score(score_bound bound, double score, double old) {
  return bound == score_bound::none || (bound == score_bound::at_least ? score > old : score < old);
}

} // namespace crema::commands
