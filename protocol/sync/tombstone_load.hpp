// The tombstones that a node keeps for absent members, and what follows from their size
// (docs/internals/eventual.md, "Deletes"). Expired keys and causal dependencies count as tombstones here.
#pragma once

#include "base/types.hpp"
#include "protocol/link/disk_level.hpp"
#include "protocol/ring/ring.hpp"

#include <set>
#include <string>

namespace crema::protocol {

/// The state of the absent member that will delay the collection of tombstones the longest.
enum class absence : uint8_t { none, expelled, being_removed, indefinite };

/// The load of one shard, or the sum of a node.
struct tombstone_load {
  uint64_t bytes = 0;
  uint64_t log_bytes = 0;         ///< The dot logs, which wait for the same members.
  bool is_near_limit = false;     ///< A shard has used half of its part of sync.tombstones_mb_max.
  std::set<bucket_id> refusing{}; ///< The buckets in which that limit refuses writes.

  void add(const tombstone_load& shard);
};

struct tombstone_outlook {
  enum class stage : uint8_t { harmless, growing, refusing };
  stage level = stage::harmless;
  tombstone_load load;
  uint64_t bytes_max = 0;   ///< Writes stop here, at the configured limit or the disk's reserve. 0: neither is known.
  bool needs_space = false; ///< The disk is full, and giving up the absent members would free some of it.
  std::string warning;      ///< The cause and the cure. Empty if the load is harmless.
};

/// @param limit in bytes. 0: none is configured.
tombstone_outlook assess_tombstones(const tombstone_load& load, uint64_t limit, const disk_state& disk,
                                    const ring& ring, const std::set<node_id>& absent);

/// True if a next owner is to start no copy yet, because the collection of its tombstones needs the disk's reserve.
bool delays_copies(uint64_t tombstone_bytes, const disk_state& disk);

} // namespace crema::protocol
