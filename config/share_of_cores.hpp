// How many threads serve the requests of a node when the file does not say.
#pragma once

#include "config/cluster_config.hpp"

#include <cstdint>
#include <string>

namespace crema::config {

/// What this process may count on: the cores that it may run on, or the quota of its container.
uint32_t usable_cores();

/// How many nodes of the file share this machine; at least 1.
uint32_t nodes_on_host(const cluster_config& config, const std::string& host);

/// Sets the numbers of shards and coordinators that the file leaves open: one of each per two of the node's cores, 1 to
/// 16. The other cores are for the store, background work and the kernel.
void share_cores(cluster_config& config, const std::string& host, uint32_t usable);

/// Threads that serve requests, after share_cores().
uint32_t lanes_of(const cluster_config& config);

} // namespace crema::config
