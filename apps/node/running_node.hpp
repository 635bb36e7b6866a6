// A node whose store is open: actors, links and gateway. The members are built in their order and destroyed in reverse,
// so each may use those above it.
#pragma once

#include "actors/interfaces.hpp"
#include "actors/link/caf_links.hpp"
#include "actors/loop/lanes.hpp"
#include "actors/node/backend.hpp"
#include "apps/node/disk_probe.hpp"
#include "apps/node/event_keeper.hpp"
#include "apps/node/history_keeper.hpp"
#include "apps/node/process.hpp"
#include "apps/node/process_facts.hpp"
#include "apps/node/shared_value.hpp"
#include "config/periodic_thread.hpp"
#include "gateway/context/slot_readers.hpp"
#include "gateway/gateway.hpp"
#include "storage/data_directory.hpp"

#include <atomic>
#include <future>
#include <mutex>

namespace crema {

class running_node {
public:
  using vnode_clocks = std::vector<std::pair<vnode_id, protocol::dot_clock>>;

  /// Starts the actors. The arguments that are references outlive the node. @param clocks as the store has them.
  running_node(const process& self, const config::node_config& me, storage::data_directory& directory,
               history_keeper& history, std::shared_ptr<storage::store> store, std::shared_ptr<node_env> env,
               vnode_clocks clocks);
  running_node(const running_node&) = delete;
  running_node& operator=(const running_node&) = delete;

  /// Serves until a signal arrives or a port cannot be opened, and then stops. Call it once. @returns the exit code.
  int run();

private:
  static constexpr std::chrono::milliseconds watch_interval{250}, start_poll_interval{20};

  struct caf_config : caf::actor_system_config {
    explicit caf_config(const config::cluster_config& x) { configure_caf(*this, x.peers.transport, x.storage.shards); }
  };

  node_options options_of_actors(vnode_clocks clocks);
  gateway::options options_of_gateway();

  // The actors call these on their own threads.
  void on_fatal_error(const std::string& why);
  void on_removed(const std::string& why);
  void on_left(const std::string& why);
  void on_ready();
  void announce_ready() const;
  void on_ring(const protocol::ring_ptr& newest);
  void on_condition(const protocol::node_condition& condition);

  // These four return the signal that has ended them. The last two return 0 if they have finished.
  result<int> serve();
  result<int> serve_with_hooks();
  result<int> load_data();
  result<int> prepare_and_listen();
  void apply_user_edits(node_hooks::user_edits edits);
  void show_to_clients(const protocol::ring& ring);
  result<void> listen_for_clients();
  result<void> listen_for_peers();
  void note_agreement(const protocol::ring& ring);
  void record_start() const;
  void publish_incidents() const;
  void watch_credentials();
  file_keeper::content kept_cluster_clients();
  void watch_data();
  void watch_losses();
  void watch_names();
  node_hooks::node_view view_for_hooks(std::set<peer_call> calls) const;
  void dial_moved(const node_hooks::node_view& view);
  void redirect_last_clients();
  void send_clients_away();
  void stop(bool has_served);

  const process& self_;
  const config::node_config& me_;
  storage::data_directory& directory_;
  history_keeper& history_;
  std::optional<std::string> losses_; // From describe_losses(), once the store has been asked.
  std::mutex ending_;                 // The thread that ends the process holds it.
  const std::shared_ptr<storage::store> store_;
  const std::shared_ptr<gateway::event_log> events_;
  event_keeper events_file_{me_.data_dir, *events_, *self_.log};
  const env_ptr env_;
  const protocol::ring_ptr first_ring_; // With the addresses that were known at the start.
  shared_value<protocol::ring_ptr> ring_{first_ring_};
  protocol::ring_ptr named_ring_ = directory_.created() ? std::make_shared<protocol::ring>() : first_ring_;
  std::mutex view_mutex_; // Guards user_edits_, and keeps the views of the gateway in the order of ring_.
  node_hooks::user_edits user_edits_;
  const bool loads_data_ = self_.hooks != nullptr && self_.hooks->loads_data();
  std::atomic<bool> ready_{false}, stopping_{false};
  // The actors run before the members below them exist. A callback that needs those waits for this.
  std::promise<void> built_;
  const std::shared_future<void> is_built_ = built_.get_future().share();
  const std::shared_ptr<process_facts> facts_;
  config::periodic_thread credentials_watch_;
  disk_probe probe_;
  caf_config caf_settings_;
  caf::actor_system system_{caf_settings_};
  lanes threads_;
  caf_links links_;
  std::promise<std::vector<caf::actor>> coordinators_; // Holds handles, which must go before threads_.
  caf::actor root_;
  actor_backend backend_;
  gateway::gateway clients_;
  file_keeper cluster_clients_file_{me_.data_dir + "/cluster-clients", kept_cluster_clients(), *self_.log};
  uint64_t cluster_clients_saved_ = clients_.cluster_clients().additions();
};

} // namespace crema
