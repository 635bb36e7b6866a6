// The data that Redis has left in its directory is loaded once, by the node that founds the cluster.
//
// Invariant: the load ends before the founder marks the ring as served. Until then no client can connect and no node
// can join, so an interrupted load can begin again without losing a write. After that, no start loads anything.
#pragma once

#include "apps/client/redis_url.hpp"
#include "apps/serve/serve_directory.hpp"
#include "apps/serve/serve_options.hpp"
#include "protocol/ring/ring.hpp"

#include <spdlog/logger.h>

namespace crema::cli::serving {

/// Reads the files_to_load(), and fails if they are damaged or would be refused.
result<void> check_files_to_load(const serve_options& options);

class first_load {
public:
  /// Both arguments outlive this object.
  first_load(const serve_options& options, serve_directory& directory) : options_(options), directory_(directory) {}

  /// Looks for the files, and logs why any of them are not loaded. @returns true if run() has to be called.
  result<bool> plan(const protocol::ring& ring, bool is_new, spdlog::logger& log);
  /// Writes the data through a port of this node. Ends early after interrupt().
  result<void> run(const redis_url& node, const std::shared_ptr<spdlog::logger>& log);
  /// The size of the data that run() has loaded, as a budget counts it.
  uint64_t loaded_bytes() const { return loaded_bytes_; }

private:
  result<void> import_into(const config::address& node, spdlog::logger& log);

  const serve_options& options_;
  serve_directory& directory_;
  std::string source_; // The file or manifest to load; empty: none.
  uint64_t loaded_bytes_ = 0;
  bool is_retry_ = false; // An earlier start has begun a load.
};

} // namespace crema::cli::serving
