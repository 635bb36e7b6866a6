// The keys on which attempts of one home have lately failed to upgrade a lock. Later attempts lock them exclusively at
// once, so that scripts that change a hot key do not all run twice. Only speed depends on it.
#pragma once

#include "base/tunable.hpp"

#include <map>
#include <string>

namespace crema::protocol::strong {

class contended_writes {
public:
  bool has(const std::string& key) const { return reads_left_.count(key) > 0; }
  void add(const std::string& key) {
    if (reads_left_.size() >= keys_max())
      reads_left_.clear();
    reads_left_[key] = reads_max;
  }
  /// A key is forgotten when a few attempts in a row have left it unchanged.
  void on_use(const std::string& key, bool is_changed) {
    auto found = reads_left_.find(key);
    if (found == reads_left_.end())
      return;
    found->second = is_changed ? reads_max : found->second - 1;
    if (found->second == 0)
      reads_left_.erase(found);
  }

private:
  static constexpr tunable<size_t> keys_max{64, 1, 3};
  static constexpr unsigned reads_max = 4;

  std::map<std::string, unsigned> reads_left_;
};

} // namespace crema::protocol::strong
