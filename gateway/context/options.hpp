// What the gateway needs to know, and where it listens.
#pragma once

#include "config/cluster_config.hpp"
#include "gateway/acl/user_table.hpp"
#include "gateway/context/node_facts.hpp"
#include "messages/long_scripts.hpp"
#include "messages/sentinel_board.hpp"
#include "protocol/ring/ring.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace prometheus {
class Registry;
}
namespace spdlog {
class logger;
}
namespace crema::tls {
class credentials;
}
namespace crema {
class client_loop;
}

namespace crema::gateway {

namespace acl {
struct defined_users;
}
class event_log;

/// An address to listen on. Port 0: the system chooses.
struct endpoint {
  std::string host;
  uint16_t port = 0;
};

using shared_settings = std::shared_ptr<const protocol::ring_settings>;

/// What clients may know of the cluster; it changes while the node runs.
struct cluster_view {
  struct node {
    std::string name, host;
    uint16_t resp_port = 0;
    node_id id{};
    bool is_vacated = false;
    uint32_t weight = 1;
    friend bool operator==(const node& a, const node& b) {
      return a.name == b.name && a.host == b.host && a.resp_port == b.resp_port && a.id == b.id &&
             a.is_vacated == b.is_vacated && a.weight == b.weight;
    }
  };
  std::vector<protocol::bucket> buckets; ///< Not empty.
  /// Stands for the bucket of db 0 after its drop. No node knows it, so requests for its keys fail.
  std::optional<protocol::bucket> dropped_db_0;
  std::vector<node> nodes;
  std::vector<std::string> groups; ///< The names of the replica groups.
  /// Of the default bucket: by partition `copies` places in `nodes`, the one to ask first in front. Empty: not known.
  std::vector<uint16_t> owners;
  uint32_t copies = 0;
  std::map<bucket_id, std::vector<node_id>> whole_owners; ///< The owners of each bucket that is in one partition.
  uint64_t epoch = 0;
  // The users and settings of the ring. They can be large, so environment::set_view() takes them out of the view.
  acl::stored_users stored;
  shared_settings settings = std::make_shared<protocol::ring_settings>();

  /// By name or, if it is a number, by db.
  const protocol::bucket* find_bucket(std::string_view name_or_db) const;
  const protocol::bucket* find_named(std::string_view name) const;
  const protocol::bucket* find_db(uint16_t db) const;
  const protocol::bucket* find_bucket(bucket_id id) const;
  /// The same, or the bucket that has replaced it in a sharding job.
  const protocol::bucket* find_or_follow(bucket_id id) const;
  /// The bucket with db 0, or else the first.
  const protocol::bucket& default_bucket() const;
  /// Where a connection starts.
  const protocol::bucket& starting_bucket() const { return dropped_db_0 ? *dropped_db_0 : default_bucket(); }
  /// An error text if there is no such replica group; else empty.
  std::string check_group(std::string_view name) const;
};
cluster_view view_of(const protocol::ring& ring);

/// Beyond max_clients so many connections are let in for operators (docs/reference/limits.md).
constexpr uint32_t operators_max = 16;
/// How many HTTP connections there may be at the same time beside so many clients.
constexpr uint32_t http_connections_max(uint32_t max_clients) {
  return max_clients >= 2048 ? 256 : max_clients >= 128 ? max_clients / 8 : 16;
}

struct options {
  std::string cluster;
  uint64_t origin = 0; ///< Tells clusters of one name apart (protocol::ring::origin).
  std::string node;    ///< This node's name.
  node_id self{};
  std::string version;
  endpoint resp{"127.0.0.1", 0};
  uint16_t tls_port = 0; ///< Not 0: a second port for RESP, which accepts only TLS. Needs `tls`.
  endpoint http{"127.0.0.1", 0};
  bool serves_tcp = true, serves_http = true; ///< False: `resp` or `http` stays closed.
  std::string unix_socket;                    ///< The path of a socket for RESP without TLS; may be empty.
  uint32_t unix_socket_permissions = 0;       ///< 0: the umask decides.
  acl::disabled_commands disabled;
  /// The port that answers as a Sentinel, on the host of `resp`.
  struct {
    uint16_t port = 0;        ///< 0: there is none.
    uint16_t advertised = 0;  ///< The port that is announced to clients.
    bool is_optional = false; ///< The gateway also starts if it cannot listen there.
  } sentinel_port;
  std::chrono::milliseconds suspect_after{2000}; ///< As in the configuration.
  std::vector<std::string> http_names;           ///< By which clients may name the node, beside its own; "*": any.
  uint32_t threads = 0;                          ///< For RESP connections; at least 1.
  std::vector<client_loop*> loops;               ///< Instead of these threads. They outlive the gateway.
  uint32_t max_clients = 10000;                  ///< At the start. CONFIG SET changes environment::max_clients.
  uint32_t backlog_ms = 0;                       ///< The limit of resp/backlog.hpp.
  std::optional<bool> protected_mode; ///< While nobody needs a password, only clients on this machine are let in.
  std::string acl_file;               ///< The file of ACL LOAD; may be empty.
  std::string cursor_file;            ///< The file of the cursor_journal; may be empty.
  std::string recovery_password;      ///< Not empty: of acl::user_table::recovery_name.
  bool cluster_enabled = true;        ///< Counts while the ring lacks that setting.
  int64_t vacate_after_s = 0;         ///< Likewise.
  bool slots_by_owner = false;        ///< Likewise.
  uint32_t partitions = 256;          ///< Contexts are bound to a partition.
  cluster_view cluster_now;           ///< At the start.
  bool starting = false;              ///< The condition until the first gateway::set_condition().
  /// The first values of settings that CONFIG SET changes. Unset: the defaults of Redis.
  std::optional<int64_t> slowlog_slower_than_us, slowlog_entries_max, latency_threshold_ms, tracking_keys_max,
      idle_timeout_s;
  bool acl_file_has_all_channels = false; ///< The users of `acl_file` begin with the right to all channels.
  /// Called on any thread when ACL LOAD has stored these users.
  std::function<void(const std::shared_ptr<const acl::defined_users>&)> on_acl_load = [](const auto&) {};
  /// How long stop() lets commands in flight finish.
  std::chrono::milliseconds stop_grace{2000};

  std::shared_ptr<node_facts> facts = std::make_shared<node_facts>();
  std::shared_ptr<long_scripts> scripts = std::make_shared<long_scripts>();
  std::shared_ptr<sentinel_board> sentinel = std::make_shared<sentinel_board>(node_id{});
  std::function<uint64_t()> wall_clock_ms;       ///< Since 1970. Unset: the system's clock.
  std::function<uint64_t()> steady_us;           ///< Times commands. Unset: the system's steady clock.
  std::shared_ptr<crema::tls::credentials> tls;  ///< For clients; null: they do not use it.
  std::shared_ptr<spdlog::logger> log;           ///< Unset: the default one.
  std::shared_ptr<event_log> events;             ///< Unset: a list in memory, which logs nothing.
  std::shared_ptr<prometheus::Registry> metrics; ///< Shown by GET /metrics besides the gateway's own; may be null.
};

/// Builds the gateway options of node `self` from the configuration. Facts, version and metrics stay unset.
options make_options(const config::cluster_config& cluster, const config::node_config& self);

} // namespace crema::gateway
