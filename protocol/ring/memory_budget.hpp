// The size limit of a cache, and the choice of the keys that make room (docs/guide/cache.md).
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace crema::protocol {

/// Redis' values of maxmemory-policy. The numbers are stored in the ring.
enum class eviction_policy : uint8_t {
  noeviction = 0,
  allkeys_lru = 1,
  allkeys_lfu = 2,
  allkeys_random = 3,
  volatile_lru = 4,
  volatile_lfu = 5,
  volatile_random = 6,
  volatile_ttl = 7,
};

/// True if only keys with an expiry are evicted.
constexpr bool is_volatile(eviction_policy x) { return x >= eviction_policy::volatile_lru; }
constexpr bool is_lfu(eviction_policy x) {
  return x == eviction_policy::allkeys_lfu || x == eviction_policy::volatile_lfu;
}

constexpr const char* only_strong_buckets_evict =
    "only strong buckets evict keys, because in other modes no node sees all uses of a key";

/// "allkeys-lru"
const char* word_of(eviction_policy policy);
/// Ignores case.
std::optional<eviction_policy> policy_named(std::string_view word);
/// All names, separated by commas.
std::string policy_names();

/// A count of uses, and a time or a deadline. The key with the lowest rank is evicted first.
using victim_rank = std::pair<float, uint64_t>;
constexpr victim_rank highest_victim_rank{std::numeric_limits<float>::max(), UINT64_MAX};

/// One partition's share of a budget, in the unit of partition_counts::bytes.
struct partition_budget {
  uint64_t bytes = 0; ///< The primary evicts while the partition is larger. 0: there is no budget.
  /// With nothing to evict, writes get OOM while the partition is larger than this. It exceeds `bytes` while other
  /// partitions can make room, and is 0 if they leave none.
  uint64_t refusal_bytes = 0;
  eviction_policy policy = eviction_policy::noeviction; ///< Also set without a budget, for OBJECT FREQ.
  /// Keys above this rank stay, because other partitions have colder ones. Nothing: the budget is not ranked.
  std::optional<victim_rank> cutoff{};
  bool is_urgent = false; ///< A ranked budget is so far exceeded that eviction should not wait for a write or a tick.

  /// True if a partition of this size refuses writes when it has nothing to evict.
  bool refuses(uint64_t size) const { return bytes != 0 && (refusal_bytes == 0 || size > refusal_bytes); }
};

} // namespace crema::protocol
