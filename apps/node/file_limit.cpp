#include "apps/node/file_limit.hpp"

#include "config/share_of_cores.hpp"
#include "gateway/context/options.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace crema {

namespace {

/// The table files that stay open even at the cost of clients.
rlim_t table_files_min(rlim_t descriptors) { return std::clamp<rlim_t>(descriptors / 4, 32, 256); }

/// A read of a closed table file loads its whole index and filter again. An open one keeps them in memory, a fifth of a
/// megabyte to about one, so the size of the caches bounds the number of open files.
rlim_t table_files_max(const config::cluster_config& config) {
  return 2 * (rlim_t{config.storage.cache_mb.value_or(0)} + config.storage.object_cache_mb.value_or(0));
}

/// Of so many descriptors, those that are not for clients.
rlim_t reserved(rlim_t descriptors, size_t nodes, size_t lanes) {
  constexpr rlim_t other_files = 80;                   // Logs, event loops, listening sockets and the like.
  auto members = std::max<rlim_t>(nodes, 3) + 5;       // Some may join.
  auto links = 4 * members;                            // Both ways, and while they are replaced.
  auto of_lanes = lanes > 1 ? lanes * (nodes - 1) : 0; // One link for each peer.
  auto http = gateway::http_connections_max(static_cast<uint32_t>(std::min<rlim_t>(descriptors, UINT32_MAX)));
  return table_files_min(descriptors) + other_files + links + of_lanes + http + gateway::operators_max;
}

rlimit present_limit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit : rlimit{};
}

} // namespace

uint64_t open_files_allowed() { return present_limit().rlim_cur; }

uint64_t allow_open_files(uint64_t wanted, spdlog::logger& log) {
  auto limit = present_limit();
  auto before = std::exchange(limit.rlim_cur, std::clamp<rlim_t>(wanted, limit.rlim_cur, limit.rlim_max));
  if (limit.rlim_cur == before || ::setrlimit(RLIMIT_NOFILE, &limit) == 0)
    return limit.rlim_cur;
  log.warn("cannot raise the number of open files from {} to {}: {}", before, limit.rlim_cur, std::strerror(errno));
  return before;
}

int share_file_limit(config::cluster_config& config, spdlog::logger& log) {
  auto& clients = config.limits.max_clients;
  auto nodes = config.nodes.size();
  auto lanes = config::lanes_of(config);
  auto usual_files = table_files_min(RLIM_INFINITY);
  if (open_files_allowed() == 0) {
    log.warn("cannot tell how many open files are allowed: {}", std::strerror(errno));
    return static_cast<int>(usual_files);
  }
  // Links to later members, and then more table files, get what the clients leave.
  constexpr size_t later_members = 100;
  auto ample = clients + reserved(RLIM_INFINITY, nodes + later_members, lanes);
  auto more_files = std::max(table_files_max(config), usual_files) - usual_files;
  auto allowed = allow_open_files(ample + more_files, log);
  if (auto rest = allowed - std::min(allowed, reserved(allowed, nodes, lanes)); rest < clients) {
    log.warn(
        "at most {} clients can connect, not limits.max_clients = {}: the system allows {} open files, and this needs "
        "{}; raise the hard limit (ulimit -Hn, or LimitNOFILE in systemd's unit)",
        std::max<rlim_t>(rest, 1), clients, allowed, clients + reserved(RLIM_INFINITY, nodes, lanes));
    clients = static_cast<uint32_t>(std::max<rlim_t>(rest, 1));
  }
  return static_cast<int>(table_files_min(allowed) + std::min(more_files, allowed - std::min(allowed, ample)));
}

} // namespace crema
