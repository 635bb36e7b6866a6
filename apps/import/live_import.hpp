// Follows a running server, or each master of a Redis Cluster, until the user switches to crema.
#pragma once

#include "apps/import/marked_target.hpp"
#include "apps/import/options.hpp"
#include "apps/import/source_server.hpp"

namespace crema::cli::importer {

/// @returns "" when the import has finished, or the reason for which the source does not allow replication.
result<std::string> follow_server(const import_options& options, const source_server& server, marked_target& target);

} // namespace crema::cli::importer
