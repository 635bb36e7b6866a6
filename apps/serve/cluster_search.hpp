// A node without a ring looks for its cluster: at --join, at the members that it remembers, and at those that call it.
#pragma once

#include "apps/node/waiting_port.hpp"
#include "apps/serve/join_places.hpp"
#include "apps/serve/serve_directory.hpp"

namespace crema::cli::serving {

class cluster_search {
public:
  cluster_search(const serve_options& options, const config::cluster_config& config, const serve_record& record)
      : options_(options), config_(config), record_(record), founding_(options.founders) {}

  /// Keeps the peer port open while it fails, and then says what the node waits for.
  /// @returns the peer address of a member; nothing: this node founds the cluster.
  result<std::optional<config::address>> look(const std::shared_ptr<spdlog::logger>& log);

  /// True if the member was found at --join.
  bool is_found_at_join() const { return is_found_at_join_; }
  /// The ring of that member, if it has this node's address.
  const std::optional<protocol::ring>& ring() const { return ring_; }
  /// The number of nodes that were found new together; 0: this node joins a cluster that it has not seen founded.
  size_t founders() const { return founders_; }

private:
  using clock = std::chrono::steady_clock;

  result<std::optional<config::address>> look_once();
  std::vector<join_place> places() const;
  void update_self();
  std::string why_no_member(const std::vector<peer_reply>& replies) const;

  const serve_options& options_;
  const config::cluster_config& config_;
  const serve_record& record_;
  protocol::joint_founding founding_;
  protocol::newcomer self_;
  std::optional<waiting_port> port_;
  std::map<peer_call, clock::time_point> calls_; // The recent ones.
  std::optional<protocol::ring> ring_;
  bool is_found_at_join_ = false;
  size_t founders_ = 0;
};

/// Listens on the peer port for as long as members take to dial again, without a log.
/// @param secret as in a secret file; may be empty. @returns a call, and one with a proof if there was any.
result<std::optional<peer_call>> listen_for_members(const config::cluster_config& config, const std::string& secret);

} // namespace crema::cli::serving
