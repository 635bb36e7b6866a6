#pragma once

#include "apps/cluster/local_node.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace crema::cli {

struct cluster_options {
  std::string file; ///< May be empty for down and status: then the pid files say which nodes there are.
  std::string dir = "crema-run";
  uint32_t timeout_s = 30;
  bool force = false;
  std::vector<std::string> names; ///< Only these nodes; empty: all.
};

int cluster_up(const cluster_options& options);
int cluster_down(const cluster_options& options);
int cluster_status(const cluster_options& options);
/// One node after the other, by name. A file is needed only for those that were never started from this directory.
int cluster_start(const cluster_options& options);
int cluster_stop(const cluster_options& options);
int cluster_restart(const cluster_options& options);

/// The file as nodes have it on their command line.
std::string absolute_file(const std::string& file);

} // namespace crema::cli
