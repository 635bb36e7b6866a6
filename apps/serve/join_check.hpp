// A member that starts on an old directory may find another cluster at its --join address. The start is refused if that
// cluster supersedes its own. Otherwise the other node may have lost its disk, so this one serves, and warns. A node
// that already serves only warns.
#pragma once

#include "apps/node/node_hooks.hpp"
#include "apps/serve/join_places.hpp"

#include <chrono>
#include <future>

namespace crema::cli::serving {

class join_check {
public:
  /// Call it before the node dials its peers, because the other cluster's node may stop when it is dialed. Blocks
  /// briefly. @param options outlive this object.
  result<void> begin(const serve_options& options, config::cluster_config config, const protocol::ring& ring);
  /// Does not block. Asks again until a node has answered, and while a member refuses its link.
  void poll(const node_hooks::node_view& node, spdlog::logger& log);
  /// The text for the status; empty: no other cluster is known.
  std::string difference() const;

private:
  void ask();

  std::function<std::vector<peer_reply>()> ask_members_; // Set by begin().
  std::shared_future<std::vector<peer_reply>> asked_;
  std::chrono::steady_clock::time_point due_;
  bool has_answer_ = false;
  std::set<std::string> strangers_; // Nodes that have answered for another cluster, and have not linked since.
};

} // namespace crema::cli::serving
