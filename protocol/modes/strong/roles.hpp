// Who is the primary of a partition, and which owners are in sync with it: part of the agreed ring, one change after
// the other. A write is committed when all in-sync owners have it, so each of them may become the next primary.
#pragma once

#include "base/types.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>

namespace crema::protocol::strong {

struct partition_roles {
  uint64_t since = 0; ///< The epoch of their last change.
  uint64_t term = 0;  ///< Since which epoch the primary is one, without a restart. 0, in a proposal: a new one begins.
  node_id primary{};
  std::set<node_id> in_sync; ///< The primary among them; never empty.
  /// Primaries before it that were not asked. Each may go on reading until the leases end that it has.
  std::set<node_id> deposed{};

  /// The primary among them: disks were lost, and nobody knows who has what was acknowledged last (log_search.hpp).
  bool unsure() const { return deposed.contains(primary); }

  friend bool operator==(const partition_roles& a, const partition_roles& b) {
    return a.since == b.since && a.term == b.term && a.primary == b.primary && a.in_sync == b.in_sync &&
           a.deposed == b.deposed;
  }
};

/// How `proposed` stands in the ring of `epoch`. @param now in the ring before.
partition_roles as_agreed(const partition_roles& now, partition_roles proposed, uint64_t epoch);

/// What a primary knows of the other owners.
struct owner_facts {
  std::function<bool(node_id)>
      lapsed;                         ///< An in-sync owner that has been silent for too long (node_leases::has_lapsed).
  std::function<bool(node_id)> whole; ///< An owner that is not in sync, and has all that the primary has.
  bool ready = false;                 ///< What the primary found in its own log is committed.
  std::function<bool(node_id)> dispensable{}; ///< An owner for which former owners need not wait. May be empty.
};

/// A move of a partition goes on without the `owners` whose disks are full or limping, and its writes do too. That is
/// impossible if fewer than `keep` owners are left, and such a move may be what frees or replaces the disks.
template <class Owners, class IsLeftOut>
bool move_needs_all_owners(const Owners& owners, size_t keep, IsLeftOut is_left_out) {
  return owners.size() < keep + static_cast<size_t>(count_if(owners, is_left_out));
}

/// What the primary proposes next: it drops silent owners, takes in those that have come back, and hands over to new
/// ones, one step at a time. @param owners that the partition is to have. @returns nothing: all is as it should be.
std::optional<partition_roles> next_roles(const partition_roles& now, node_id self, const std::set<node_id>& owners,
                                          const owner_facts& facts);

/// What anybody may propose when the primary is silent. @param agreed the nodes that voted against it.
/// @returns nothing: none of them is in sync.
std::optional<partition_roles> roles_without_primary(const partition_roles& now, const std::set<node_id>& agreed);

} // namespace crema::protocol::strong
