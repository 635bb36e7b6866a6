// Copies a server with SCAN and DUMP. The payload of DUMP is a value as an RDB holds it, so the copy is written as an
// RDB file, which is then checked, imported or compared like any other.
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/options.hpp"
#include "apps/import/source_server.hpp"

namespace crema::cli::importer {

/// @returns a temporary file for each master. A key can be in it twice.
result<std::vector<byte_file>> scan_server(const import_options& options, const source_server& server);

} // namespace crema::cli::importer
