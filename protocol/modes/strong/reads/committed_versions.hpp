// The committed values of keys whose newest write is not committed yet. The store has only the newest value, and a
// popular key is nearly always being written, so its readers would wait for one commit after the other. A primary keeps
// the values that its entries replace, from the first time that a read meets such a write.
//
// Invariant: no client knows of a write that has replaced a kept value before the entry of that write is committed.
#pragma once

#include "protocol/modes/strong/replica_parts.hpp"

#include <unordered_map>

namespace crema::protocol::strong {

class committed_versions {
public:
  struct version {
    position at, replaced_at;
    std::string object; ///< Empty: the key was absent.
  };

  /// The key after the entry `committed`, if a later entry has replaced it. Null: that is not known.
  const version* find(const std::string& key, position committed);
  /// @param replica does not have the entry yet.
  void on_entry(const log_entry& x, replica_parts& replica, position committed);
  /// Stops keeping values if no read has needed one for a while.
  void on_time(lease_instant now);

private:
  void forget_replaced(position committed);

  std::unordered_map<std::string, std::vector<version>> by_key_; // The oldest version comes first.
  size_t bytes_ = 0;                                             // At least the size of by_key_.
  std::optional<lease_instant> keeps_until_;
  bool is_needed_ = false; // A read has asked since the last on_time().
};

} // namespace crema::protocol::strong
