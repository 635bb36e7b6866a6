// What all connections of a node share: the options, the list of clients, and what is counted.
#pragma once

#include "gateway/acl/denials.hpp"
#include "gateway/acl/password_checker.hpp"
#include "gateway/context/channel_table.hpp"
#include "gateway/context/client_list.hpp"
#include "gateway/context/key_scan.hpp"
#include "gateway/context/options.hpp"
#include "gateway/context/peers/peer_exchange.hpp"
#include "gateway/context/script_cache.hpp"
#include "gateway/context/unsupported_log.hpp"
#include "gateway/context/view_news.hpp"
#include "gateway/stats/request_traces.hpp"
#include "gateway/stats/slow_log.hpp"
#include "gateway/stats/statistics.hpp"

#include <atomic>
#include <functional>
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

/// A message of a channel.
struct published {
  std::string channel, text;
  bool sharded = false;
};

class environment {
public:
  /// @pre opts.cluster_now has buckets; opts.threads > 0.
  explicit environment(options opts);

  const options& opts() const { return opts_; }
  node_facts& facts() const { return *opts_.facts; }
  /// The newest. Stays valid as long as the environment. Thread-safe.
  const cluster_view& view() const { return *view_.load(std::memory_order_acquire); }
  /// Thread-safe.
  void set_view(cluster_view view);
  /// The ring's settings. They can be large, so the views that are kept do not hold them.
  shared_settings settings() const { return std::atomic_load(&settings_); }
  /// Empty if it is not set.
  std::string setting(const std::string& name) const;
  uint64_t now_ms() const;
  /// A clock that never goes back.
  uint64_t steady_us() const;
  /// What expiries go by.
  uint64_t cluster_ms() const {
    auto agreed = facts().cluster_ms();
    return agreed ? *agreed : now_ms();
  }
  void settle(protocol::past& seen) const {
    if (!seen.empty())
      facts().settle(seen);
  }

  /// Thread-safe.
  std::shared_ptr<const protocol::node_condition> condition() const { return std::atomic_load(&condition_); }
  void set_condition(const protocol::node_condition& condition);
  /// The parts of the condition that every command looks at. A node that steps aside counts as drained.
  bool ready() const { return ready_.load(); }
  bool drained() const { return drained_.load(std::memory_order_relaxed); }
  /// Why clients should use another node, as an error reply; empty: this one has started and is fit.
  std::string not_ready() const;
  /// Likewise for the clients of one bucket, which also need its quorum.
  std::string not_ready_for(std::string_view name_or_db) const;
  /// True while connections are closed after their replies, so that their clients look for another node.
  bool sends_clients_away() const { return drained() || cut_off.load(std::memory_order_relaxed); }
  /// What a client is told that wants something of it.
  std::string drained_text() const;

  /// The place of a client; it is given back by counting `connected` down. Only the thread that accepts takes places.
  /// @returns false if there are max_clients.
  bool take_place();
  static constexpr std::string_view full_text = "ERR max number of clients reached"; ///< Clients know these words.

  statistics& of_thread(size_t i) { return *statistics_[i]; }
  size_t threads() const { return statistics_.size(); }
  /// Of all threads, since the start.
  uint64_t total(counter statistics::*field) const;
  /// Of all threads, since the start or the last CONFIG RESETSTAT.
  uint64_t recent(counter statistics::*field) const { return total(field) - (at_reset_.*field).get(); }
  /// Of all threads, lately.
  uint64_t per_second(pace statistics::*field) const;
  command_totals total_of(const command& x) const;
  command_totals recent_of(const command& x) const;
  std::map<std::string, uint64_t, std::less<>> recent_errors() const;
  /// Of all threads, since the start.
  times_by_bucket all_times() const;
  error_counts::by_command all_errors() const;
  void reset_statistics();

  client_list clients;
  scan_cursors cursors;
  script_cache scripts;
  std::atomic<uint64_t> tokens{0}, token_bytes{0}; ///< Of sessions, as clients were given them.
  slow_log slow;
  request_traces traces;
  latency_spikes spikes;
  unsupported_log unsupported;
  acl::denials denials;
  acl::password_checker passwords;
  /// Of set_view(). Who waits for it may outlive the environment.
  const std::shared_ptr<view_news> news = std::make_shared<view_news>();
  /// Ends these connections, soon. Set before there are any.
  std::function<void(const std::vector<uint64_t>& ids)> close_clients = [](const auto&) {};
  /// Ends the blocking command of this connection with a reply, soon. Set before there are any.
  std::function<void(uint64_t id, const commands::reply& last)> unblock_client = [](auto, const auto&) {};
  /// Shows a line to everybody who has said MONITOR: so many connections. Set before there are any.
  std::function<void(const std::shared_ptr<const std::string>&)> tell_monitors = [](const auto&) {};
  /// Passes a message on to all connections that listen. Set before there are any.
  std::function<void(const std::shared_ptr<const published>&)> tell_listeners = [](const auto&) {};
  channel_table channels;
  /// Passes changes and invalidations to all threads that serve clients. Set before there are any.
  std::function<void(const std::shared_ptr<const tracking_news>&)> tell_trackers = [](const auto&) {};
  tracking_totals tracking;
  peer_exchange peers{*this};
  std::atomic<uint32_t> monitors{0};
  std::atomic<uint64_t> connected{0}, blocked{0};
  std::atomic<uint64_t> unfinished{0}; ///< Bytes of input that is no whole command yet, of all connections.
  std::atomic<uint64_t> kept{0};       ///< Of commands that wait until their client reads replies.
  std::atomic<uint32_t> behind{0};     ///< Connections whose commands wait to be begun (backlog.hpp).
  std::atomic<uint64_t> accepted{0};
  std::atomic<uint64_t> rejected{0};
  std::atomic<uint64_t> expired_at_reset{0}; ///< node_facts::expired_keys() at the last CONFIG RESETSTAT.
  std::atomic<int64_t> busy_after_ms{5000};  ///< busy-reply-threshold. Scripts are stopped before they reach it.
  std::atomic<bool> cut_off{false};          ///< sentinel_state::sends_clients_away().
  const uint64_t started_ms;

private:
  std::shared_ptr<const protocol::node_condition> condition_;
  std::atomic<bool> ready_{false}, drained_{false};
  options opts_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<const cluster_view>> views_; ///< All there were: they are small, and change rarely.
  std::atomic<const cluster_view*> view_;
  shared_settings settings_;
  std::vector<std::unique_ptr<statistics>> statistics_;
  statistics at_reset_; ///< What the sums were: counters themselves only grow, as Prometheus expects.
};

} // namespace crema::gateway::resp
