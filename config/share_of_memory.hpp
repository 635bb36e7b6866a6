// How much memory a node takes for its caches when the file does not say.
#pragma once

#include "config/cluster_config.hpp"

#include <cstdint>
#include <string>

namespace crema::config {

/// What this process may count on: the machine's memory, or the limit of its container.
uint64_t usable_memory();

/// Sets the sizes of the caches that the file leaves open. All caches of a node together get `storage.memory_mb`, or a
/// third of `usable` bytes, divided by the nodes that the file has on the same host; each cache gets 32 MB at least.
void share_memory(cluster_config& config, const std::string& host, uint64_t usable);

} // namespace crema::config
