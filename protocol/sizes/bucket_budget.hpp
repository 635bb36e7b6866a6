// The budget that applies to a bucket. It is the bucket's own, or under `crema serve` the one that the dbs share.
#pragma once

#include "protocol/ring/ring.hpp"

namespace crema::protocol {

/// No data counts as smaller. So `maxmemory 1` refuses every write, which test suites use to provoke OOM.
constexpr uint64_t used_memory_min = 64;

struct bucket_budget {
  uint64_t bytes = 0; ///< 0: none.
  eviction_policy policy = eviction_policy::noeviction;
  bool is_shared = false;
};

/// @param settings ring::settings.
bucket_budget budget_of(const bucket& b, const ring_settings& settings);
/// The buckets whose data counts against the budget of `b`, including `b`.
std::vector<bucket_id> buckets_in_budget(const bucket& b, const std::vector<bucket>& all,
                                         const ring_settings& settings);

/// The name by which a user_change addresses a field of a bucket, so that one CONFIG SET is one epoch.
/// @param name setting::maxmemory or setting::maxmemory_policy.
std::string bucket_setting(bucket_id id, std::string_view name);
bool is_bucket_setting(std::string_view name);
/// @param name from bucket_setting(). @returns false if there is no such strong bucket, or the value is malformed.
bool set_bucket_setting(ring& x, std::string_view name, std::string_view value);

} // namespace crema::protocol
