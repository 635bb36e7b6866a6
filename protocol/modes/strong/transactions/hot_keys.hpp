// The keys that homes have lately reported as contended. A request that may write one takes its partition as home, so
// that all such requests can share attempts (attempt_groups.hpp). Only speed depends on these hints.
//
// The first report takes a commit, and all requests that were sent until then would take turns. So a key that has just
// begun to recur is presumed hot. The presumption ends soon, because scripts may only read the key.
//
// Keys are *entangled* if requests write them in changing combinations, as transfers between a few accounts do. No key
// then brings all conflicting requests together, so they take one common home.
//
// A coordinator does not know the keys that a script leaves undeclared. If home reports that one of them is contended,
// the calls of that script take the common home too, until a few answers in a row lack the report.
//
// Invariant of the callers: a request keeps its home once it may have run, so that a retry finds its kept reply.
#pragma once

#include "base/tunable.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/modes/strong/transactions/contended_writes.hpp"

#include <array>
#include <chrono>
#include <map>

namespace crema::protocol::strong {

class hot_keys {
public:
  using monotonic = std::chrono::nanoseconds;
  static inline const std::string common_home = "-"; ///< The partition of this key is the common home.
  static constexpr uint64_t undeclared = 1;          ///< Reported in place of a hash. Since first_with_hot_scripts.

  bool empty() const { return hints_.empty(); }
  void add(uint64_t hash, monotonic now);
  /// The key whose partition is to be the request's home. Null: none of its keys is hot.
  /// @param needs_own_key rules out the common home.
  const std::string* choose(const request& x, monotonic now, bool needs_own_key = false);

  contended_scripts scripts;

private:
  static constexpr tunable<size_t> hints_max{256, 1, 3};
  static constexpr tunable_time kept_for{std::chrono::seconds{10}, 100, 3000};
  struct hint {
    monotonic until{};
    uint64_t uses = 0; // Halved every second.
    bool was_passed_over = false;
  };
  /// A series of requests that may write one key.
  struct burst {
    uint64_t hash = 0;
    monotonic began{}, until{};
  };
  struct entangled_key {
    uint64_t hash = 0;
    monotonic until{};
  };
  using hashed_keys = std::vector<std::pair<uint64_t, const std::string*>>;

  const std::string* most_used(const hashed_keys& keys, monotonic now);
  const std::string* first_recurring(const hashed_keys& keys, monotonic now);
  /// If one of the keys is entangled, all become so. @returns true in that case.
  bool spread_entanglement(const hashed_keys& keys, monotonic now);
  void age(monotonic now);

  std::map<uint64_t, hint> hints_;
  std::array<burst, 512> bursts_{};
  std::array<entangled_key, 1024> entangled_{};
  unsigned reversals_ = 0; // Counts the keys that were chosen after being passed over. Halved every second.
  monotonic next_aging_{};
};

} // namespace crema::protocol::strong
