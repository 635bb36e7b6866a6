// A node that serves one cluster may learn that it is a member of another: it lost its disk, and founded or joined a
// second cluster before the members of the first could call it (docs/internals/membership.md, "One cluster").
//
// The file DIR/other-cluster records that. It holds the node's own peer address, and then those of the other members.
#pragma once

#include "apps/node/node_hooks.hpp"
#include "apps/serve/serve_directory.hpp"
#include "apps/serve/serve_options.hpp"
#include "config/cluster_config.hpp"

#include <chrono>

namespace crema::cli::serving {

class other_cluster {
public:
  other_cluster(const serve_options& options, const config::cluster_config& config, serve_directory& directory)
      : options_(options), config_(config), directory_(directory) {}

  /// Before a start. Fails if the node must not serve its data at this address. A node without data gets the members of
  /// the other cluster into its record.
  result<void> check_start(bool is_new);
  /// Calls back the callers. Fails if the node must stop serving.
  result<void> check_calls(const node_hooks::node_view& node, spdlog::logger& log);
  /// The text for the status while nodes of a superseded cluster call; else empty.
  std::string difference() const;
  /// After the node has stopped for that reason.
  void weigh_data(const storage::store& store, spdlog::logger& log);

  bool is_found() const { return is_found_; }
  /// Discards a data directory that holds nothing, and starts the program again. @returns only if it does not.
  result<void> rejoin_if_empty() const;

private:
  std::string file() const { return directory_.path() + "/other-cluster"; }
  std::string discarded_dir() const { return directory_.path() + "/node.discarded"; }
  std::string advice() const;
  result<void> note(const protocol::ring& other) const;

  const serve_options& options_;
  const config::cluster_config& config_;
  serve_directory& directory_;
  std::map<peer_call, std::chrono::steady_clock::time_point> asked_until_; // Callers that were just called back.
  std::string superseded_caller_;
  std::chrono::steady_clock::time_point superseded_until_;
  bool is_found_ = false;
  bool holds_data_ = true;
};

} // namespace crema::cli::serving
