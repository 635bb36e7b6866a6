// The settings of `crema serve` that come from a redis.conf or from the flags of redis-server.
#pragma once

#include "apps/import/redis_directory.hpp"
#include "apps/serve/redis/conf_file.hpp"
#include "gateway/acl/acl_file.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::cli::serving {

struct redis_settings {
  std::string dir; ///< Redis' working directory: the base of relative paths, and the place of its data.
  std::vector<std::string> arguments; ///< The file and the flags, for the processes that --nodes starts.
  bool has_file = false;              ///< There is a redis.conf, so Redis' defaults apply to what it leaves out.

  // Settings of this node.
  nlohmann::json config = nlohmann::json::object(); ///< Fields of the configuration, which override those of --config.
  uint64_t maxmemory = 0;                           ///< In bytes.
  uint16_t tls_port = 0;                            ///< A port beside that for clients, for TLS only.
  std::optional<int64_t> slowlog_slower_than_us, slowlog_entries_max, latency_threshold_ms, tracking_keys_max,
      idle_timeout_s;
  std::optional<bool> certificate_names_user; ///< tls-auth-clients-user. Absent: as in --config.
  gateway::acl::disabled_commands disabled;
  std::string unix_socket;              ///< An absolute path, or empty.
  uint32_t unix_socket_permissions = 0; ///< 0: the umask decides.
  bool serves_tcp = true;               ///< False: `port 0` leaves clients only the Unix socket.

  // Settings of the whole cluster.
  std::map<std::string, std::string> cluster; ///< As in ring::settings. An empty value removes the setting.
  uint16_t databases = 16;                    ///< The cluster gets at least so many dbs.
  gateway::acl::defined_users users;
  bool all_channels = false; ///< acl-pubsub-default: each user begins with the right to all channels.
  std::string user_rules;    ///< The text that `users` were made of. Their hashes have random salts.
  std::string acl_file;      ///< For ACL LOAD; may be empty.

  // The load at the first start.
  importer::redis_file_options files;
  bool loads_truncated = true;
  std::string cluster_config_file = "nodes.conf";

  std::vector<std::string> warnings; ///< For the log.

  /// The absolute path of a file that a directive names.
  std::string path_of(const std::string& file) const;
};

/// Applies the table of directives (redis_settings.cpp). Fails on one that is unknown, malformed or misleading.
/// @param dir is absolute. @param own_options the options of `crema serve`, whose directives have been taken out.
result<redis_settings> interpret(const std::vector<directive>& directives, const std::string& dir,
                                 const std::vector<std::string>& own_options);

} // namespace crema::cli::serving
