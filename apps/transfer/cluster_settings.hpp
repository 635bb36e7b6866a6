// The settings that hold for a whole cluster, besides its users: function libraries, notify-keyspace-events, the
// times of scripts, cluster-enabled, cluster-clients, vacate-after-s, and the budget that the dbs of `crema serve`
// share.
#pragma once

#include "apps/transfer/failures.hpp"
#include "apps/transfer/pipeline.hpp"
#include "base/result.hpp"

#include <map>
#include <string>
#include <vector>

namespace crema::cli {

struct cluster_settings {
  std::vector<std::string> libraries;        ///< The source code of each function library.
  std::string keyspace_events;               ///< The setting notify-keyspace-events.
  std::map<std::string, std::string> others; ///< By name, if they differ from their defaults.
};

/// The source code of each function library.
result<std::vector<std::string>> read_libraries(pipeline& nodes);

/// @returns a failure for each setting that could not be read. Its code is errc::shutting_down if no node has answered.
std::vector<failure> save_cluster_settings(pipeline& nodes, cluster_settings& saved);

/// Adds the settings that the cluster lacks. @param overwrite also replaces those that differ. @returns notes for the
/// operator.
std::vector<std::string> restore_cluster_settings(pipeline& nodes, const cluster_settings& saved, bool overwrite,
                                                  failures& failed_ones);

} // namespace crema::cli
