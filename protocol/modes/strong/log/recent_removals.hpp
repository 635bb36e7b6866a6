// The keys that recent log entries have removed. A removed key leaves no stamp in the store, so a read of an absent key
// asks here since when it is absent.
//
// Invariant: no entry after last_of(key) has removed the key.
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/modes/strong/log/log_runs.hpp"

#include <algorithm>
#include <string_view>
#include <unordered_map>

namespace crema::protocol::strong {

class recent_removals {
public:
  void add(std::string_view key, position at);
  /// Assumes that the entry `at` has removed every key.
  void reset(position at);
  /// Forgets the keys that were removed one to two seconds ago.
  void on_time(lease_instant now);
  position last_of(std::string_view key) const;
  /// No later entry has removed any key.
  position last() const { return std::max({forgotten_, older_.last, newer_.last}); }

private:
  struct generation {
    std::unordered_map<size_t, position> by_hash;
    position last;
  };
  void forget_older();

  generation newer_, older_;
  position forgotten_; // The last removal that neither generation has.
  lease_instant forgets_at_{};
};

} // namespace crema::protocol::strong
