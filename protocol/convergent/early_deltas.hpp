// Deltas of causal buckets that have overtaken one of their causes. Without this buffer, one overtaking on a busy key
// would make an owner refuse all later deltas too. Nothing in it is acknowledged, so it may drop any of them.
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "protocol/data/dot_clock.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <string>

namespace crema::protocol::convergent {

class early_deltas {
public:
  static constexpr tunable<size_t> count_max{256, 0, 3};
  static constexpr size_t bytes_max = size_t{4} << 20;
  /// Far less than the time after which a missing write counts as lost.
  static constexpr std::chrono::seconds age_max{1};

  struct delta {
    vnode_id vnode{};
    std::string key{};
    dot id{};
    dot_clock needed{};
    std::string bytes{};
    lease_instant arrived{};

    size_t size() const { return key.size() + bytes.size(); }
  };

  bool empty() const { return deltas_.empty(); }
  void add(delta x) {
    bytes_ += x.size();
    deltas_.push_back(std::move(x));
    while (deltas_.size() > count_max() || bytes_ > bytes_max)
      erase(deltas_.begin());
  }
  /// A delta of this key whose causes are in the clock. It stays until the clock has it, because its write can be given
  /// up.
  std::optional<delta> next_ready(vnode_id vnode, std::string_view key, const dot_clock& clock, lease_instant now) {
    while (!deltas_.empty() && now - deltas_.front().arrived > age_max)
      erase(deltas_.begin());
    auto is_known = [&](const delta& x) { return x.vnode == vnode && clock.contains(x.id); };
    for (auto at = deltas_.begin(); at != deltas_.end();)
      at = is_known(*at) ? erase(at) : at + 1;
    auto ready = std::find_if(deltas_.begin(), deltas_.end(), [&](const delta& x) {
      return x.vnode == vnode && x.key == key && clock.covers(x.needed);
    });
    return ready != deltas_.end() ? std::optional{*ready} : std::nullopt;
  }

private:
  std::deque<delta>::iterator erase(const std::deque<delta>::iterator& at) {
    bytes_ -= at->size();
    return deltas_.erase(at);
  }

  std::deque<delta> deltas_;
  size_t bytes_ = 0;
};

} // namespace crema::protocol::convergent
