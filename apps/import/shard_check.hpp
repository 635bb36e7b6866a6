// The files of several shards go into the same buckets, so no shard may change the keys of another.
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/options.hpp"

namespace crema::cli::importer {

/// One flag for each slot.
using slot_set = std::vector<bool>;

/// Fails if two shards name the same key, or if a command for a whole db cannot be limited to its shard.
/// @returns for each shard, the slots that its FLUSHDB and FLUSHALL have to empty. @pre A survey has read the files.
result<std::vector<slot_set>> check_shards(const std::vector<byte_file>& files, const import_options& options);

} // namespace crema::cli::importer
