// The keys of a whole bucket, such that none is shown without those that its writer had seen
// (docs/internals/causal.md).
//
// Partitions are listed one after the other, so the first pass may miss a question and find its answer. All that it
// has found depends on older writes only. Further passes add what was written up to its newest time, and leave out what
// came later: so they come to an end while clients go on writing.
#pragma once

#include "base/types.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace crema::protocol::causal {

class listed_keys {
public:
  /// @param time of the newest write of the key. @param there it has a value.
  void take(std::string key, timestamp time, bool there) {
    if (passes_ == 0)
      upto_ = std::max(upto_, time);
    if (time > upto_)
      return;
    auto& known = keys_[std::move(key)];
    if (time > known.time) {
      known = {time, there};
      changed_ = true;
    }
  }

  /// All partitions have been listed. @returns whether that was the last pass.
  bool end_pass() { return ++passes_ == passes_max || !std::exchange(changed_, false); }

  std::vector<std::string> keys() const {
    std::vector<std::string> result;
    for (const auto& [key, x] : keys_)
      if (x.there)
        result.push_back(key);
    return result;
  }

private:
  static constexpr size_t passes_max = 8; // After a write from the far future all new ones are older.
  struct version {
    timestamp time = 0;
    bool there = false;
  };
  std::map<std::string, version> keys_;
  timestamp upto_ = 0;
  size_t passes_ = 0;
  bool changed_ = false;
};

} // namespace crema::protocol::causal
