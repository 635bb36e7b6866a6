#include "config/share_of_cores.hpp"

#include "config/control_groups.hpp"

#include <sched.h>

#include <algorithm>
#include <thread>

namespace crema::config {

uint32_t usable_cores() {
  uint64_t cores = std::thread::hardware_concurrency();
  if (cpu_set_t allowed; ::sched_getaffinity(0, sizeof allowed, &allowed) == 0) // Fails with more than 1,024 cores.
    cores = static_cast<uint64_t>(CPU_COUNT(&allowed));
  return static_cast<uint32_t>(std::min(cores, container_cores()));
}

uint32_t nodes_on_host(const cluster_config& config, const std::string& host) {
  auto nodes = count_if(config.nodes, [&](const auto& n) { return n.host == host; });
  return std::max(static_cast<uint32_t>(nodes), 1U);
}

void share_cores(cluster_config& config, const std::string& host, uint32_t usable) {
  constexpr uint32_t lanes_max = 16; // All of them share one log of the store.
  if (config.storage.shards == 0)
    config.storage.shards = std::clamp(usable / nodes_on_host(config, host) / 2, 1U, lanes_max);
  if (config.limits.coordinators == 0)
    config.limits.coordinators = config.storage.shards;
}

uint32_t lanes_of(const cluster_config& config) { return std::max(config.storage.shards, config.limits.coordinators); }

} // namespace crema::config
