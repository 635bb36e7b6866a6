// An RDB has its keys in the order of a hash table. Written in that order, they make RocksDB compact the same data
// again and again, and each key costs more than the last. So the small keys go through an external merge sort first.
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/key_parts.hpp"

#include <array>

namespace crema::cli::importer {

/// The keys whose key_part::heat is in this closed range.
struct heat_tier {
  size_t lowest = 0, highest = UINT8_MAX;
};
using keys_by_heat = std::array<uint64_t, UINT8_MAX + 1>;

/// Divides all heats into one to eight tiers with similar numbers of keys. The coldest is the first.
std::vector<heat_tier> tiers_of(const keys_by_heat& keys);

/// Like read_rdb(), but small keys reach `out` later, by db and name. The order depends on the file alone, so that an
/// import can resume. It uses about 50 MiB of memory and at most 2 GiB in `spool_dir`.
/// @param after_part gets the number of the file's bytes that have been passed on.
/// @param tier other keys are left out. Functions belong to the coldest tier.
result<void> read_rdb_sorted(file_source& in, source_handler& out, const std::string& spool_dir,
                             const std::function<result<void>(uint64_t)>& after_part, heat_tier tier);

} // namespace crema::cli::importer
