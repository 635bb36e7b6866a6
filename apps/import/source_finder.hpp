// Finds the files that the paths on the command line stand for. A path is a file, which may be compressed, a manifest,
// or a directory or archive that holds the data of one server or of several shards.
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/options.hpp"

namespace crema::cli::importer {

/// @returns the files of each shard in the order in which they are read, one shard after the other.
result<std::vector<byte_file>> open_source_files(const import_options& options);

} // namespace crema::cli::importer
