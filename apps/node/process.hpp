// The parts of a node's process that exist before its data directory is open.
#pragma once

#include "apps/node/join.hpp"
#include "apps/node/node_hooks.hpp"
#include "apps/node/secret_watch.hpp"
#include "apps/node/service_manager.hpp"
#include "apps/node/stop_signals.hpp"
#include "config/peer_secret.hpp"
#include "config/tls/credentials.hpp"
#include "gateway/http/waiting_server.hpp"

#include <atomic>

namespace crema {

constexpr int node_ok = 0, node_failed = 1, node_misconfigured = 2; ///< The exit codes of run_node().

struct process {
  std::shared_ptr<spdlog::logger> log;
  sigset_t signals;
  std::shared_ptr<tls::credentials> own_tls;
  std::shared_ptr<const config::peer_secret> secret;
  std::shared_ptr<secret_watch> secret_file;
  std::string recovery_password, acl_file;
  node_hooks* hooks; ///< May be null.
  std::shared_ptr<std::atomic<bool>> is_live = std::make_shared<std::atomic<bool>>(true);
  service_manager manager{[is_live = is_live] { return is_live->load(); }};
  std::string salvaged_damage{}; ///< The recorded damage that the node has started with.

  std::shared_ptr<tls::credentials> tls_for_clients() const {
    return own_tls && own_tls->how().clients != tls::use::off ? own_tls : nullptr;
  }

  /// Runs a step that waits for the cluster, perhaps for days. Supervisors see a live process meanwhile.
  template <class Step>
  join_end wait_for_cluster(const config::node_config& me, Step step) const {
    constexpr auto why = "waiting to become a member";
    gateway::http::waiting_server probes{why, tls_for_clients(), log};
    if (auto failure = probes.start(me.http_host, me.http_port)) {
      log->critical("HTTP: {}", *failure);
      return join_end::refused;
    }
    manager.ready(why);
    return step();
  }

  /// Calls `is_done` at this interval. @returns the signal that has come first, or 0.
  template <class Condition>
  int poll_until(std::chrono::milliseconds interval, Condition is_done) const {
    while (!is_done())
      if (auto signal = wait_for_signal(signals, interval); signal != 0)
        return signal;
    return 0;
  }
};

} // namespace crema
