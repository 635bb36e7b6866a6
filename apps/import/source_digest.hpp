// Tells whether the files of Redis hold data, and whether two of them hold the same.
#pragma once

#include "apps/import/byte_file.hpp"

#include <vector>

namespace crema::cli::importer {

struct source_glance {
  bool has_data = false;  ///< A key, a function or a write. Also true if the files cannot be read.
  bool is_export = false; ///< A dump without the fields in which a server describes itself, as `crema dump` writes it.
};

/// Reads only up to the first data.
source_glance glance_at(const std::vector<byte_file>& files);

/// A hash of the data that ignores the order of a dump's keys and members, in which a master and its replicas differ.
/// A log counts by its result. If memory_replay.hpp cannot compute that, the log equals only the same commands.
result<uint64_t> digest_of_data(const std::vector<byte_file>& files);

} // namespace crema::cli::importer
