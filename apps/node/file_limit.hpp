// How many files and sockets the process may have open, and how they are shared between clients and table files.
#pragma once

#include "config/cluster_config.hpp"

#include <spdlog/logger.h>

namespace crema {

/// Raises the soft limit as far as is needed and allowed. Where that is not enough for limits.max_clients, it lowers
/// this, with a warning: a node without descriptors could neither write its files nor reach its peers.
/// The sizes of the caches must be known (config::share_memory).
/// @returns how many table files the database may keep open.
int share_file_limit(config::cluster_config& config, spdlog::logger& log);

/// The number of files that the process may open now. 0 if it is not known.
uint64_t open_files_allowed();
/// Raises that limit towards `wanted`, and never lowers it. @returns the limit afterwards.
uint64_t allow_open_files(uint64_t wanted, spdlog::logger& log);

} // namespace crema
