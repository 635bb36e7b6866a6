// Keys whose writes wait a moment, so that a session can read them together with others (docs/internals/causal.md). To
// a writer that is a slow link: nothing but the reader's progress depends on it.
#pragma once

#include "base/lease_clock.hpp"
#include "messages/replica.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace crema {

class paused_keys {
public:
  /// However many readers ask for more: then all writes go on that have waited.
  static constexpr std::chrono::milliseconds longest{128};

  void pause(const replica_op& op, lease_instant now) {
    if (keys_.empty())
      began_ = now;
    keys_.emplace(op.bucket, op.key);
    std::chrono::nanoseconds wanted = std::chrono::milliseconds{std::min<uint64_t>(op.ttl_ms, longest.count())};
    until_ = std::min(std::max(until_, now + wanted), began_ + longest);
  }
  bool holds_up(const replica_op& op) const {
    return !keys_.empty() && op.gives() && keys_.contains({op.bucket, op.key});
  }
  /// When end() is to be called.
  std::optional<lease_instant> due() const { return keys_.empty() ? std::nullopt : std::optional{until_}; }
  void end() { keys_.clear(); }

private:
  std::set<std::pair<bucket_id, std::string>> keys_;
  lease_instant began_{}, until_{};
};

} // namespace crema
