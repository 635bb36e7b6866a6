// Computes the data that append-only files describe, without a node. Only the keys that the log names are in memory.
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/key_parts.hpp"

namespace crema::cli::importer {

/// Passes on the keys and functions as a dump after the last command would hold them. Nothing expires.
/// Fails if the log's keys need more than 256 MiB, or if a command needs other keys than it names in the selected db.
result<void> replay_in_memory(const std::vector<byte_file>& files, source_handler& out);

} // namespace crema::cli::importer
