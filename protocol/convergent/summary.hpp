// What an excerpt has in place of the slots that it omits.
//
// Owners of a busy key rarely have equal states. Most writes need only to know that the key has other members, so the
// summary names a few of them by hash. A witness that all owners have is also in the join of their whole objects.
#pragma once

#include "base/tunable.hpp"
#include "protocol/convergent/item_groups.hpp"

namespace crema::protocol::convergent {

/// The totals of a number of visible slots of one type.
struct slot_totals {
  slot_kind kind = slot_kind::expiry;
  uint64_t count = 0, bytes = 0;
  // The largest of each among the slots.
  timestamp time = 0;
  uint64_t born_ms = 0, position = 0;

  void add(const slot_totals& other);
};

struct summary {
  static constexpr tunable<size_t> witnesses_max{4, 1, 2};

  slot_totals totals{};
  /// An exact summary has one hash of all its slots. Empty: the summary says nothing of the key.
  std::vector<uint64_t> witnesses{};
  /// The excerpt is of one replica whose key has no `seen`, so it has the effect of every write in its context.
  bool has_all_effects = false;

  bool is_extended = false; ///< The following fields are encoded. Release 0.4 does not know them.
  bool is_joined = false;   ///< Several replicas have contributed, so a group may have lost its items.
  bool is_large = false;    ///< Another round of excerpts costs less than a read of the whole key.
  bool has_runs = false;    ///< An omitted slot has a run that is not wholly reset.
  item_groups groups{};
  std::string registers{};    ///< Those of an omitted HyperLogLog that were selected, as a sketch.
  std::string_view replies{}; ///< Per command that needs all members: bytes reply. A trim has its members as its reply.

  /// Keeps the smallest hashes, so that owners with similar states choose the same ones. @pre The slot is visible.
  void add_witness(const slot_name& name, const slot_content& content);
  /// Combines the summaries of two owners. Sizes become estimates if they differ.
  void join(const summary& other);

  std::string encode() const;
  /// Malformed bytes give a summary without witnesses.
  static summary decode(std::string_view encoded);
};

/// Covers the name, the cells and the runs that are not wholly reset.
uint64_t hash_of(const encoded_slot& slot, uint64_t seed);
/// The hash of several slots is the sum of these.
inline uint64_t summand_of(const encoded_slot& slot) { return slot.live.empty() ? 0 : hash_of(slot, 0); }

} // namespace crema::protocol::convergent
