#pragma once

namespace crema::cli::importer {

/// The key in which an import keeps its checkpoint, in each bucket that it writes.
constexpr const char* marker_key = "crema:import";

} // namespace crema::cli::importer
