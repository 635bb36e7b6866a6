// Finds the collections whose pages do not fit their head, in a snapshot and in bounded steps. Damage can leave pages
// of different ages. An older page shows only if it has another number of elements or keys of its neighbours.
#pragma once

#include "protocol/modes/strong/log/log_store.hpp"

namespace crema::protocol::strong {

class collection_check {
public:
  /// Checks the collections that have their head or may have pages in `points`.
  /// @pre the store has written every entry of the log.
  collection_check(log_store& store, key_ranges points)
      : snapshot_(store.take_snapshot()), points_(std::move(points)) {}

  /// Reads up to `records_max` further records.
  void step(size_t records_max);
  bool is_done() const { return !snapshot_; }
  /// Names the broken collections for the operator. Empty if there are none.
  std::string finding() const;

private:
  /// A node that waits to be checked. A root has no page, and has its bytes in `node`.
  struct subtree {
    std::string page, node;
    int height = 0;
    uint64_t count = 0;
  };

  void next_key();
  bool fits(subtree x);

  log_store::snapshot snapshot_;
  key_ranges points_;
  std::string next_;
  std::vector<std::string> named_;
  size_t broken_ = 0;
  // The collection that is being checked.
  std::string key_, tree_id_, last_element_;
  std::vector<subtree> pending_; // The next one is at the back.
};

} // namespace crema::protocol::strong
