// A member that starts on an old directory may find another cluster at its --join address. It cannot tell which data is
// wanted: its own may be left from a trial, or the other node may have lost its disk. So it serves, and warns.
#pragma once

#include "apps/node/node_hooks.hpp"
#include "apps/serve/join_places.hpp"

#include <chrono>
#include <future>

namespace crema::cli::serving {

class join_check {
public:
  /// Call it before the node dials its peers, because the other cluster's node stops when it is dialed. Blocks briefly.
  /// @param options outlive this object.
  void begin(const serve_options& options, config::cluster_config config, const protocol::ring& ring);
  /// Does not block. Logs the warning once.
  void poll(const node_hooks::node_view& node, spdlog::logger& log);
  /// The text for the status; empty: no other cluster is known.
  std::string difference() const;

private:
  std::future<std::vector<peer_reply>> asked_;
  std::chrono::steady_clock::time_point due_;
  std::vector<peer_reply> strangers_; // Nodes that did not know this one, and have not linked with it since.
};

} // namespace crema::cli::serving
