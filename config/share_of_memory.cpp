#include "config/share_of_memory.hpp"

#include "config/control_groups.hpp"
#include "config/share_of_cores.hpp"

#include <unistd.h>

#include <algorithm>

namespace crema::config {

namespace {

constexpr uint32_t cache_mb_min = 32;
constexpr uint32_t cache_mb_max = 1 << 20;

} // namespace

uint64_t usable_memory() {
  auto pages = static_cast<uint64_t>(std::max(0L, ::sysconf(_SC_PHYS_PAGES)));
  return std::min(pages * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE)), container_limit());
}

void share_memory(cluster_config& config, const std::string& host, uint64_t usable) {
  auto& storage = config.storage;
  auto share = (usable >> 20) / 3 / nodes_on_host(config, host);
  auto all = storage.memory_mb != 0 ? storage.memory_mb : share;
  auto rest_of = [all](uint64_t taken) {
    return static_cast<uint32_t>(std::clamp<uint64_t>(all - std::min(all, taken), cache_mb_min, cache_mb_max));
  };
  if (!storage.cache_mb)
    storage.cache_mb = rest_of(storage.object_cache_mb.value_or(all - all / 8));
  if (!storage.object_cache_mb)
    storage.object_cache_mb = rest_of(*storage.cache_mb);
}

} // namespace crema::config
