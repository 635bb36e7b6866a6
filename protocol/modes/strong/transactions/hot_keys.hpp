// The keys that homes have lately reported as contended. A request that may write one takes its partition as home, so
// that all such requests can share attempts (attempt_groups.hpp). Only speed depends on these hints.
//
// The first report takes a commit, and all requests that were sent until then would take turns. So a key that has just
// begun to recur is presumed hot. The presumption ends soon, because scripts may only read the key.
//
// Invariant of the callers: a request keeps its home once it was sent, so that a retry finds its kept reply.
#pragma once

#include "base/tunable.hpp"
#include "protocol/modes/strong/request.hpp"

#include <array>
#include <chrono>
#include <map>

namespace crema::protocol::strong {

class hot_keys {
public:
  using monotonic = std::chrono::nanoseconds;

  bool empty() const { return hints_.empty(); }
  void add(uint64_t hash, monotonic now);
  /// The key whose partition is to be the request's home. It points into the request, and is null if none is hot.
  const std::string* choose(const request& x, monotonic now);

private:
  static constexpr tunable<size_t> hints_max{256, 1, 3};
  static constexpr tunable_time kept_for{std::chrono::seconds{10}, 100, 3000};
  struct hint {
    monotonic until{};
    uint64_t uses = 0; // Halved every second.
  };
  /// A series of requests that may write one key.
  struct burst {
    uint64_t hash = 0;
    monotonic began{}, until{};
  };

  const std::string* first_recurring(const std::vector<const std::string*>& keys, monotonic now);
  void age(monotonic now);

  std::map<uint64_t, hint> hints_;
  std::array<burst, 512> bursts_{};
  monotonic next_aging_{};
};

} // namespace crema::protocol::strong
