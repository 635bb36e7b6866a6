// Copies all that can be read of a damaged database into a new one (docs/internals/damage.md).
//
// Invariant: outside the ranges that the vnodes' records name as lost, the copy holds exactly what the original held.
// Inside them it holds the newest records that could be read, except in crdt buckets.
#pragma once

#include "storage/losses.hpp"
#include "storage/rocksdb_store.hpp"

namespace crema::storage {

struct sound_copy {
  database_losses lost;
  size_t damaged_vnodes = 0;
  uint64_t written = 0; ///< store::written() of the original.
};

struct copy_terms {
  rocksdb_options options;
  /// Set if the disk cannot hold both databases: the free bytes. The copy then frees the blocks and large
  /// values that it has passed, and fails beforehand if even that needs more room.
  std::optional<uint64_t> room{};
  std::function<bool()> goes_on = [] { return true; }; ///< The copy fails once this returns false.
};

/// The size of the files in a directory, as far as it can be told.
uint64_t bytes_in(const std::string& directory);

/// True if the copy in this directory has deleted files of its original. It must then be continued, and never deleted.
bool has_consumed_original(const std::string& copy);
/// Removes that mark from a finished copy.
status forget_original(const std::string& copy);

/// The copy is on disk on return. Fails with an error of damage (damage.hpp) if the MANIFEST, the write-ahead log or
/// the node's own records in the column family `meta` are not intact.
/// @param to must not exist, unless has_consumed_original().
result<sound_copy> copy_sound_data(const std::string& from, const std::string& to, const copy_terms& terms);

} // namespace crema::storage
