// Imports RDB files and append-only files.
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/held_expiry.hpp"

namespace crema::cli::importer {

/// @param server empty for files of the user, whose import continues where it was interrupted. Otherwise the name of
/// the server that was copied into the files; that import begins again.
result<void> import_files(const import_options& options, std::vector<byte_file>& files, marked_target& target,
                          const std::string& server);

/// Adds how to go on to the text of a failure that leaves an import unfinished.
unexpected unfinished(const failure& cause);
/// Says how much --skip-unsupported has left out.
void report_left_out(const findings& left_out);

} // namespace crema::cli::importer
