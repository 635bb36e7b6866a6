// --verify: compares the keys and functions of RDB files with the cluster. A running server is first copied into such
// files (scan_snapshot.hpp).
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/marked_target.hpp"
#include "apps/import/options.hpp"

namespace crema::cli::importer {

/// Prints the differences, and fails if there is one. @param tolerance_ms expiry times may differ by this much.
result<void> verify_files(const import_options& options, std::vector<byte_file>& files, marked_target& target,
                          uint64_t tolerance_ms);

} // namespace crema::cli::importer
