// The options of `crema serve`, after they were checked.
#pragma once

#include "apps/serve/redis/redis_settings.hpp"
#include "config/address.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace crema::cli::serving {

constexpr uint16_t default_port = 6379;

/// The other ports of a node follow from its client port. The distances are not round, so that nodes on neighbouring or
/// round ports miss each other, and also the ports of Redis Cluster (16379) and Sentinel (26379).
constexpr uint16_t port_beside(uint16_t port, uint16_t distance) {
  return static_cast<uint16_t>(port <= UINT16_MAX - distance ? port + distance : port - distance);
}
constexpr uint16_t peer_port_for(uint16_t port) { return port_beside(port, 10111); }
constexpr uint16_t http_port_for(uint16_t port) { return port_beside(port, 2011); }
/// Redis' own distance: 26379 beside 6379.
constexpr uint16_t sentinel_port_for(uint16_t port) { return port_beside(port, 20000); }

constexpr const char* cluster_needs_port =
    "`port 0` is for a single node, because a cluster sends clients to the ports of its members. Set a port";

struct serve_options {
  uint16_t port = default_port;
  std::optional<uint16_t> peer_port, http_port;
  std::optional<uint16_t> sentinel_port; ///< 0: none.
  std::vector<std::string> bind;         ///< Numeric addresses; at least one.
  std::string http_bind = "127.0.0.1";
  std::optional<config::address> advertise;
  std::vector<config::address> join;       ///< The client ports or peer ports of members, or of the founders.
  uint16_t founders = 0;                   ///< Not 0: --nodes with --join. Every address of a name is a node then.
  std::vector<std::string> overruled_dirs; ///< The directories in redis.conf and CREMA_DIR. `dir` may be another.
  std::string dir;
  std::string password;    ///< Empty: not given. The same holds for the next five.
  std::string secret;      ///< The text of a secret file.
  std::string secret_file; ///< Where that text was read.
  std::string name;
  std::string zone;
  std::string config_file;
  std::optional<bool> protected_mode, cluster_enabled, slots_by_owner;
  std::optional<std::chrono::seconds> vacate_after;
  std::string recovery_file;
  bool password_is_literal = false; ///< It is that of a redis.conf, whose quotes say what belongs to it.
  bool sharded = false;             ///< A new cluster spreads each db over all nodes.
  bool check_only = false;          ///< Run the checks of a start, and write nothing.
  uint16_t nodes = 0;               ///< Not 0: run a cluster of so many processes.
  uint16_t local_nodes = 0;         ///< Not 0: this node is one of such a cluster.
  redis_settings redis;
  bool skip_unsupported = false; ///< The first load leaves out what crema cannot represent.

  bool founds_together() const { return join.size() > 1 || founders > 0; }
  uint16_t own_peer_port() const { return peer_port.value_or(peer_port_for(port)); }
};

/// Both run until SIGTERM or SIGINT. @returns the exit code.
int serve_node(const serve_options& options);
int serve_local_cluster(const serve_options& options);

} // namespace crema::cli::serving
