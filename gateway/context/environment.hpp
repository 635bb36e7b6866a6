// The state that all client connections of a node share: the options, the view of the cluster, the node's condition,
// the registries of clients, channels and scripts, and the statistics.
//
// Invariant: a cluster_view stays valid as long as the environment, so a command can use one without a lock.
#pragma once

#include "config/worker_pool.hpp"
#include "gateway/acl/password_checker.hpp"
#include "gateway/context/busy_scripts.hpp"
#include "gateway/context/channel_table.hpp"
#include "gateway/context/client_counters.hpp"
#include "gateway/context/client_list.hpp"
#include "gateway/context/client_pause.hpp"
#include "gateway/context/diagnostic_logs.hpp"
#include "gateway/context/key_census.hpp"
#include "gateway/context/node_statistics.hpp"
#include "gateway/context/options.hpp"
#include "gateway/context/peers/peer_exchange.hpp"
#include "gateway/context/scan_cursors.hpp"
#include "gateway/context/script_cache.hpp"
#include "gateway/context/server_hooks.hpp"
#include "gateway/context/slot_readers.hpp"
#include "gateway/context/view_news.hpp"
#include "gateway/context/vitals/node_vitals.hpp"

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {
struct node_condition;
}

namespace crema::gateway::resp {

class environment {
public:
  /// @pre opts.cluster_now has buckets; opts.threads > 0.
  explicit environment(options opts);

  const options& opts() const { return opts_; }
  node_facts& facts() const { return *opts_.facts; }
  /// The newest view of the cluster. Thread-safe.
  const cluster_view& view() const { return *view_.load(std::memory_order_acquire); }
  /// Thread-safe.
  void set_view(cluster_view view);
  /// The ring's users and settings. They can be large, so the views that are kept do not hold them.
  std::shared_ptr<const acl::user_table> users() const { return users_.load(); }
  /// Grows after users() has changed. It is cheap enough for every command.
  uint64_t users_version() const { return users_version_.load(std::memory_order_acquire); }
  /// True while clients wait, because this node may have missed a change of users (return_watch.hpp).
  bool doubts_users(uint64_t now_us) const { return has_users_ && now_us > users_trusted_until_us; }
  bool doubts_users() const { return has_users_ && doubts_users(steady_us()); }
  shared_settings settings() const { return settings_.load(); }
  /// Returns an empty string if the setting is not set.
  std::string setting(const std::string& name) const;
  /// False if clients are to see one server instead of a Redis Cluster.
  bool cluster_enabled() const;
  uint64_t now_ms() const;
  /// The monotonic clock.
  uint64_t steady_us() const;
  /// The cluster's agreed time, which decides expiry.
  uint64_t cluster_ms() const {
    auto agreed = facts().cluster_ms();
    return agreed ? *agreed : now_ms();
  }
  void settle(protocol::past& seen) const {
    if (!seen.empty())
      facts().settle(seen);
  }

  /// Thread-safe.
  std::shared_ptr<const protocol::node_condition> condition() const { return condition_.load(); }
  void set_condition(const protocol::node_condition& condition);
  /// The parts of the condition that every command looks at. A node that steps aside counts as drained.
  bool ready() const { return ready_.load(); }
  bool drained() const { return drained_.load(std::memory_order_relaxed); }
  /// The error reply that sends clients to another node. Empty if this node has started and is fit.
  std::string not_ready() const;
  /// Like not_ready(), but also requires the quorum of one bucket.
  std::string not_ready_for(std::string_view name_or_db) const;
  /// True while connections are closed after their replies, so that their clients look for another node.
  bool sends_clients_away() const { return drained() || cut_off.load(std::memory_order_relaxed); }
  /// The error reply of a drained node.
  std::string drained_text() const;

  /// Counts a new connection in `counters.connected`, which the caller decrements when it closes. Only the accepting
  /// thread calls this. @returns false if max_clients is reached.
  bool take_place();
  static constexpr std::string_view full_text = "ERR max number of clients reached"; ///< Clients match this text.

  node_statistics stats;
  client_counters counters;
  diagnostic_logs logs;
  node_vitals vitals;
  server_hooks hooks;

  // The tables that connections share. Each does its own locking.
  client_list clients;
  slot_readers cluster_clients;
  client_pause pause;
  channel_table channels;
  tracking_totals tracking;
  scan_cursors cursors;
  const std::shared_ptr<key_census> census = std::make_shared<key_census>();
  script_cache scripts;
  busy_scripts busy;

  // Threads for slow work. They are declared after the tables, so they end first.
  acl::password_checker passwords;
  /// These prepare each user_update, so that a revocation waits neither for logins nor for the load of a file.
  config::worker_pool ring_edits{"crema-ring-edit", config::worker_pool::on_demand{}};
  config::worker_pool acl_loads{"crema-acl-load", config::worker_pool::on_demand{}};
  config::worker_pool long_reads{"crema-long-read", config::worker_pool::on_demand{}}; ///< Runs each long_read.

  /// Announces each set_view(). It is shared because a waiter may outlive the environment.
  const std::shared_ptr<view_news> news = std::make_shared<view_news>();
  /// Redis' parameters for its sampling of victims. CONFIG keeps them for clients, and they have no effect.
  struct {
    std::atomic<int64_t> samples{5}, tenacity{10}, log_factor{10}, decay_minutes{1};
  } eviction_tuning;
  peer_exchange peers{*this};
  std::atomic<bool> cut_off{false}; ///< sentinel_state::sends_clients_away().
  const uint64_t started_ms;
  std::atomic<uint64_t> users_trusted_until_us{UINT64_MAX};
  view_news users_trusted; ///< Announces each new value of that time.
  std::atomic<uint32_t> max_clients;
  std::atomic<int64_t> idle_timeout_s{0}; ///< An idle client is disconnected after this time. 0: never.

private:
  void set_users(acl::stored_users stored, uint64_t epoch);

  std::atomic<std::shared_ptr<const protocol::node_condition>> condition_;
  std::atomic<bool> ready_{false}, drained_{false}, has_users_{false};
  options opts_;
  std::mutex mutex_;                                       ///< Serializes set_view().
  std::vector<std::unique_ptr<const cluster_view>> views_; ///< All views so far. They are small and change rarely.
  std::atomic<const cluster_view*> view_;
  std::atomic<shared_settings> settings_;
  std::atomic<std::shared_ptr<const acl::user_table>> users_;
  std::atomic<uint64_t> users_version_{0};
  uint64_t epoch_ = 0; ///< The epoch of the newest view.
};

} // namespace crema::gateway::resp
