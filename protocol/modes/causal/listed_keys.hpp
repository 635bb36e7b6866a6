// The keys of a whole bucket, such that none is shown without those that its writer had seen
// (docs/internals/causal.md).
//
// Partitions are listed one after the other, so the first pass may miss a question and find its answer. All that it
// has found depends on older writes only. Further passes add what was written up to its newest time, and leave out what
// came later: so they come to an end while clients go on writing.
//
// Pages omit deleted and expired keys. If a key of an earlier pass is missing, the further passes ask for these too,
// because the time of the delete decides whether the key stays in the result.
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
    take_time(time);
    auto& known = keys_[std::move(key)];
    known.pass = passes_;
    if (time <= upto_ && time > known.time) {
      known = {time, there, passes_};
      changed_ = true;
    }
  }
  /// @param time of the newest write that a page has shown, also by omitting a key.
  void take_time(timestamp time) {
    if (passes_ == 0 && time > upto_) {
      upto_ = time;
      changed_ = true;
    }
  }
  bool needs_hidden_keys() const { return needs_hidden_keys_; }

  /// All partitions have been listed. @returns whether that was the last pass.
  bool end_pass() {
    auto is_missing = [this](const auto& x) { return x.second.there && x.second.pass != passes_; };
    if (!needs_hidden_keys_ && std::any_of(keys_.begin(), keys_.end(), is_missing))
      needs_hidden_keys_ = changed_ = true;
    return ++passes_ == passes_max || !std::exchange(changed_, false);
  }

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
    size_t pass = 0; // The last one that has named the key.
  };
  std::map<std::string, version> keys_;
  timestamp upto_ = 0;
  size_t passes_ = 0;
  bool changed_ = false, needs_hidden_keys_ = false;
};

} // namespace crema::protocol::causal
