// The totals of a number of slots of one type. An excerpt has them in place of the slots that it omits.
//
// Owners of a busy key rarely have equal states. Most writes need only to know that the key has other members, so the
// summary names a few of them by hash. A witness that all owners have is also in the join of their whole objects.
#pragma once

#include "protocol/convergent/slot.hpp"

namespace crema::protocol::convergent {

struct summary {
  slot_kind kind = slot_kind::expiry;
  uint64_t count = 0, bytes = 0;
  // The largest of each among the slots.
  timestamp time = 0;
  uint64_t born_ms = 0, position = 0;
  /// Sorted. An exact summary has one hash of all its slots. Empty: the summary says nothing of the key.
  std::vector<uint64_t> witnesses{};
  /// The excerpt is of one replica whose key has no `seen`, so it has the effect of every write in its context.
  bool has_all_effects = false;

  /// Adds other slots.
  void add(const summary& other);
  /// Combines the summaries of two owners. Sizes become estimates if they differ.
  void join(const summary& other);

  std::string encode() const;
  /// Malformed bytes give a summary without witnesses.
  static summary decode(std::string_view encoded);
};

/// Covers the name, the cells and the runs that are not wholly reset.
uint64_t hash_of(const encoded_slot& slot, uint64_t seed);

} // namespace crema::protocol::convergent
