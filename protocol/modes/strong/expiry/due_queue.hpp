// One replica's progress through the deadlines of its keys, which the store keeps in their order.
#pragma once

#include "protocol/modes/strong/log/log_store.hpp"

namespace crema::protocol::strong {

struct due_queue {
  uint64_t look_at_ms = 0; ///< The sweep has nothing to do before this time.
  /// No entry precedes this one. A scan begins here, so that it does not step over the entries that were removed.
  log_store::due_key first{};
  size_t added = 0; ///< Entries since the last step of the chores.
  /// An estimate of the number of entries. A write that keeps its key's deadline counts although it adds none.
  uint64_t entries = 0;
  uint64_t of_fields = 0; ///< The entries that the last pass of due_pruning.hpp kept for keys without a deadline.
  std::optional<log_store::due_key> prunes_from{}; ///< Set during such a pass.
  bool has_pruned = false;                         ///< That pass has removed an entry.
  uint64_t uncounted = 0; ///< The entries that it had to keep although the counts of keys do not explain them.
  /// Set until `entries` includes those from before the start.
  std::optional<log_store::due_key> counts_from{std::in_place};

  void on_added(uint64_t due_ms) {
    look_at_ms = std::min(look_at_ms, due_ms);
    if (due_ms <= first.first)
      first = {due_ms, {}};
    ++added;
    ++entries;
  }
  void on_removed(uint64_t count) { entries -= std::min(entries, count); }
};

} // namespace crema::protocol::strong
