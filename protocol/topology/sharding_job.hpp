// The epochs of a sharding job (docs/internals/sharding.md). The *source* is a bucket in one partition, and the
// *target* is the sharded bucket that replaces it.
//
//   begin ──▶ source serving, target filling ──switch──▶ source retired, target serving ──drop──▶ target serving
//                 │       ▲
//                 └───────┘ restart, with a new target
//
// Invariants:
//   * Exactly one bucket serves the db in each epoch.
//   * A target is filled within one term of the source's primary. Any epoch that ends this term drops the target, so
//   the
//     primary needs no stored state for its copy or its freeze.
#pragma once

#include "protocol/ring/ring.hpp"

#include <optional>
#include <string>

namespace crema::protocol {

/// The next epoch that the primary of a source asks for.
struct sharding_step {
  enum class kind : uint8_t {
    switch_over, ///< The target has everything, and the source is frozen.
    restart,     ///< The copy cannot go on, but a new one may succeed.
    fail,        ///< A restart, after which the job waits for an operator.
    drop_source, ///< Nobody can ask the retired source for a reply any more.
  };
  kind what = kind::switch_over;
  bucket_id source = 0;
  std::string why{}; ///< For a restart or a failure.
};

/// Adds a job and its target to the next ring. @pre `after` has no job, and a bucket id is left.
void begin_sharding(ring& after, bucket_id source, uint32_t shards);

/// The epoch after `now`. The step must have been asked for under `now`: in any later epoch the primary may have lifted
/// its freeze.
std::optional<ring> take_sharding_step(const ring& now, const sharding_step& step);

/// Part of every new epoch. Restarts a job whose copy cannot be trusted any more, drops the hidden buckets that have no
/// purpose left, and gives the others the settings of the bucket that serves their db.
void review_sharding(const ring& now, ring& after);

/// The news about a sharding job in the epoch `after`, for the log and the events. Empty if there is none.
std::string sharding_step_in_words(const ring& now, const ring& after);

/// The buckets in the order in which users see them. A bucket keeps its place when it is sharded.
std::vector<bucket> listed_buckets(const ring& x);

} // namespace crema::protocol
