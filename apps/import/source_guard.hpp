// Redis has no replica that only listens. It counts every connected one for min-replicas-to-write, and FAILOVER and
// SHUTDOWN wait for one that is behind. The guard watches the source, so that the import has none of these effects.
#pragma once

#include "apps/import/source_server.hpp"

#include <chrono>

namespace crema::cli::importer {

class source_guard {
public:
  struct view {
    /// The reason for which the source must not have the import as a replica at present. Empty: there is none.
    std::string objection;
    std::string replication_id;
    uint64_t offset = 0;
  };

  explicit source_guard(const source_server& server) : server_(server) {}

  /// Also aborts a FAILOVER that waits for the import alone. A source that does not answer INFO has no objection.
  /// @param is_linked the source has the import among its replicas.
  view look(const address& where, bool is_linked);

private:
  std::string read_info(const address& where);
  bool lacks_replicas(const std::string& info, bool is_linked);
  void abort_hopeless_failover(const std::string& info, bool is_linked);

  const source_server& server_;
  std::unique_ptr<resp_client> client_;
  std::chrono::steady_clock::time_point next_connect_{};
  bool may_ask_info_ = true, may_ask_config_ = true, was_only_replica_ = true;
};

} // namespace crema::cli::importer
