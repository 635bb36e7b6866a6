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

/// Of so many descriptors, those that are not for clients.
rlim_t reserved(rlim_t descriptors, size_t nodes, size_t lanes) {
  auto table_files = std::clamp<rlim_t>(descriptors / 4, 32, 256);
  constexpr rlim_t other_files = 80;                   // Logs, event loops, listening sockets and the like.
  auto members = std::max<rlim_t>(nodes, 3) + 5;       // Some may join.
  auto links = 4 * members;                            // Both ways, and while they are replaced.
  auto of_lanes = lanes > 1 ? lanes * (nodes - 1) : 0; // One link for each peer.
  auto http = gateway::http_connections_max(static_cast<uint32_t>(std::min<rlim_t>(descriptors, UINT32_MAX)));
  return table_files + other_files + links + of_lanes + http + gateway::operators_max;
}

} // namespace

void raise_file_limit(config::cluster_config& config, spdlog::logger& log) {
  auto& clients = config.limits.max_clients;
  auto nodes = config.nodes.size();
  auto lanes = config::lanes_of(config);
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0)
    return log.warn("cannot tell how many open files are allowed: {}", std::strerror(errno));
  auto wanted = clients + reserved(RLIM_INFINITY, nodes, lanes);
  constexpr size_t later_members = 100; // Room for their links too, but not at the cost of clients.
  auto ample = clients + reserved(RLIM_INFINITY, nodes + later_members, lanes);
  if (auto soft = std::min<rlim_t>(limit.rlim_max, ample); limit.rlim_cur < soft) {
    auto before = std::exchange(limit.rlim_cur, soft);
    if (::setrlimit(RLIMIT_NOFILE, &limit) != 0) {
      log.warn("cannot raise the number of open files from {} to {}: {}", before, soft, std::strerror(errno));
      limit.rlim_cur = before;
    }
  }
  auto rest = limit.rlim_cur - std::min(limit.rlim_cur, reserved(limit.rlim_cur, nodes, lanes));
  if (limit.rlim_cur >= wanted || rest >= clients)
    return;
  log.warn(
      "at most {} clients can connect, not limits.max_clients = {}: the system allows {} open files, and this needs "
      "{}; raise the hard limit (ulimit -Hn, or LimitNOFILE in systemd's unit)",
      std::max<rlim_t>(rest, 1), clients, limit.rlim_cur, wanted);
  clients = static_cast<uint32_t>(std::max<rlim_t>(rest, 1));
}

} // namespace crema
